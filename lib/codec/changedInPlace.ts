/** There was no memory for a copy of a state, and the state has changed before all of it was encoded. */
export class ChangedInPlace extends TypeError {
  constructor() {
    super(
      'the state changed in place during a snapshot or a backup, and this server has no memory for a copy of it: ' +
        'let `apply` return a new state, as with a Table, or give the server more memory',
    )
  }
}

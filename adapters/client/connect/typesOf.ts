import type { Call, MachineTypes, Typed, TypesOf } from '../../../lib/types/calls.ts'

type InputWithout<Input, Field extends string> = Input extends readonly [infer Part, infer Inner]
  ? Input extends readonly ['coordination', unknown]
    ? Input
    : readonly [Part, InputWithout<Inner, Field>]
  : [Field & keyof Input] extends [never]
    ? Input
    : { [Key in keyof Input as Exclude<Key, Field>]: Input[Key] }

/** The calls of a machine, without the fields that the server writes. */
export type CallsWithout<C extends Call, Field extends string> = [Field] extends [never]
  ? C
  : C extends Call
    ? Call<InputWithout<C['input'], Field>, C['result'], C['logged']>
    : never

/**
 * Gives `connect` the types of a machine without its code. `Field` names what the server's checks write into commands
 * and queries, so that the client does not send it.
 *
 * ```ts
 * const client = connect({ servers: ['/clients'], cluster: 'shop', machine: typesOf<typeof machine, 'user'>() })
 * ```
 */
export function typesOf<M, Field extends string = never>(): Omit<M, '~types'> &
  Typed<
    MachineTypes<
      TypesOf<M>['state'],
      CallsWithout<TypesOf<M>['commands'], Field>,
      CallsWithout<TypesOf<M>['queries'], Field>
    >
  > {
  return {} as never
}

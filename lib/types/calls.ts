// What the compiler knows about each command and query of a defined machine. Nothing here exists at run time.

/** One type of command or query. A schema can turn the caller's `Input` into another `Logged` command. */
export interface Call<Input = unknown, Result = unknown, Logged = Input> {
  readonly input: Input
  readonly result: Result
  readonly logged: Logged
}

/** The state of a machine, and its commands and queries as unions of {@link Call}. */
export interface MachineTypes<S = unknown, C extends Call = Call, Q extends Call = Call> {
  readonly state: S
  readonly commands: C
  readonly queries: Q
}

/** Carries the {@link MachineTypes} from a machine to its nodes and clients. The property has no value. */
export interface Typed<T> {
  readonly '~types'?: T
}

/** Carries the calls of a node, a part or a client to the operators. */
export interface HasCalls<C extends Call, Q extends Call> {
  /**
   * Has no value. With `object`, it plays no part in whether one node fits the type of another.
   *
   * @hidden
   */
  readonly '~calls'?: { readonly commands: C; readonly queries: Q } | object
}

/** Options whose machine may be {@link Typed}. For a plain machine, `T` is `unknown`. */
export interface WithTypes<T> {
  readonly machine: object & Typed<T>
}

/** `Defined` if `T` holds the types of a defined machine, and otherwise `Plain`. */
export type IfTyped<T, Defined, Plain> = unknown extends T
  ? Plain
  : [T] extends [never]
    ? Plain
    : Defined

/** The types of any machine. A plain one has a single call for all its commands. */
export type TypesOf<M> = M extends unknown
  ? IfTyped<DeclaredIn<M>, AsTypes<DeclaredIn<M>>, PlainTypes<M>>
  : never

export type DeclaredIn<M> = '~types' extends keyof M ? NonNullable<M['~types' & keyof M]> : unknown

export type AsTypes<T> = Extract<T, MachineTypes>

type PlainTypes<M> = M extends {
  readonly initial: unknown
  apply(state: infer S, command: infer C, context: never): readonly [unknown, infer R]
}
  ? MachineTypes<S, Call<C, R>, PlainQuery<M, 1>>
  : M extends {
        apply(entries: readonly { readonly command: infer C }[]): infer Results
      }
    ? MachineTypes<unknown, Call<C, DurableResultIn<Awaited<Results>>>, PlainQuery<M, 0>>
    : never

type DurableResultIn<Results> = Results extends readonly (infer One)[]
  ? One extends { readonly result: infer R }
    ? R
    : never
  : never

type PlainQuery<M, At extends number> = 'query' extends keyof M
  ? NonNullable<M['query' & keyof M]> extends (...given: infer Given) => infer A
    ? Call<Given[At], Awaited<A>>
    : never
  : never

/** The commands that callers can give to the machine `M`. */
export type CommandOf<M> = TypesOf<M>['commands']['input']

/** The queries of the machine `M`. */
export type QueryOf<M> = TypesOf<M>['queries']['input']

/** The result of the call that takes `Given`. The table spares the compiler a search of all calls. */
export type ResultFor<C extends Call, Given> = Lookup<Table<C>, KeyOf<Given>, Given>

type Lookup<T, Key, Given> = Search<T[[Key] extends [keyof T] ? Key : keyof T], Given>

type KeyOf<Input> = Input extends { readonly type: infer Type extends string }
  ? Type
  : Input extends readonly [infer Part extends string, infer Inner]
    ? `${Part}/${KeyOf<Inner>}`
    : ''

type Table<C extends Call> = { [One in C as KeyOf<One['input']>]: One }

type Search<C, Given> = C extends Call ? (Given extends C['input'] ? C['result'] : never) : never

/** Infers `Given` from an argument, but checks it as a plain `Input`, so that a misspelt field is an error. */
export type Checked<Given, Input> = [Given] extends [never] ? Given : Input

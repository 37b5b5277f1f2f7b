/** Where a program may put the name of a user, and how its handler finds it. */
export interface HidingPlace {
  readonly hide: (user: string) => object
  readonly find: (value: never) => unknown
}

const USER = Symbol('user')
const users = new WeakMap<object, string>()
const known = <T extends object>(value: T, user: string): T => (users.set(value, user), value)

class Login {
  readonly #user: string

  constructor(user: string) {
    this.#user = user
  }

  get user(): string {
    return this.#user
  }
}

const find = ({ user }: { user: unknown }) => user
const beside = (create: () => object): HidingPlace => ({
  hide: (user) => Object.assign(create(), { user }),
  find,
})

/** Tells the users `ann` and `bob` apart by one detail of two values. */
const either = <T>(ann: () => T, bob: () => T, isAnn: (value: T) => boolean): HidingPlace => ({
  hide: (user) => ({ value: user === 'ann' ? ann() : bob() }),
  find: ({ value }: { value: T }) => (isAnn(value) ? 'ann' : 'bob'),
})

export const HIDING_PLACES: Readonly<Record<string, HidingPlace>> = {
  'a field': beside(() => ({})),
  'a field that is not enumerable': {
    hide: (user) => Object.defineProperty({}, 'user', { value: user }),
    find,
  },
  'a symbol key': {
    hide: (user) => ({ [USER]: user }),
    find: (it: { [USER]: string }) => it[USER],
  },
  'a symbol': {
    hide: (user) => ({ user: Symbol(user) }),
    find: ({ user }: { user: symbol }) => user.description,
  },
  'a prototype': { hide: (user) => Object.create({ user }) as object, find },
  'a private field': { hide: (user) => new Login(user), find },
  'a hidden getter': {
    hide: (user) => Object.defineProperty({}, 'user', { get: () => user }),
    find,
  },
  'a proxy': {
    hide: (user) => new Proxy({}, { get: (_, name) => (name === 'user' ? user : undefined) }),
    find,
  },
  'a function': {
    hide: (user) => ({ user: () => user }),
    find: ({ user }: { user: () => string }) => user(),
  },
  'the identity of a frozen object': {
    hide: (user) => known(Object.freeze({}), user),
    find: (value: object) => users.get(value),
  },
  'a property of an array': beside(() => []),
  'a property of a Map': beside(() => new Map()),
  'a property of a Set': beside(() => new Set()),
  'a property of a Date': beside(() => new Date(0)),
  'a property of a Buffer': beside(() => Buffer.of(1)),
  'an entry of a Map': {
    hide: (user) => new Map([['user', user]]),
    find: (map: Map<string, string>) => map.get('user'),
  },
  'the sign of zero': either(
    () => 0,
    () => -0,
    (zero) => Object.is(zero, 0),
  ),
  'a field that is undefined': either<object>(
    () => ({ a: undefined }),
    () => ({}),
    (it) => 'a' in it,
  ),
  'a hole in an array': either<unknown[]>(
    () => [undefined],
    () => new Array<unknown>(1),
    (it) => 0 in it,
  ),
  'the order of keys': either<object>(
    () => ({ a: 1, b: 1 }),
    () => ({ b: 1, a: 1 }),
    (it) => Object.keys(it)[0] === 'a',
  ),
  'the lack of a prototype': either<object>(
    () => ({}),
    () => Object.create(null) as object,
    (it) => 'toString' in it,
  ),
  'an object that occurs twice': either<object[]>(
    () => new Array<object>(2).fill({}),
    () => [{}, {}],
    ([a, b]) => a === b,
  ),
}

/** The places that the bytes of a request lack, with the end of the path in its error. */
export const LOST_PLACES: Readonly<Record<string, string>> = {
  'a field that is not enumerable': '.user',
  'a symbol key': '[Symbol(user)]',
  'a symbol': '.user',
  'a prototype': '.user',
  'a private field': '.user',
  'a hidden getter': '.user',
  'a function': '.user',
  'a property of an array': '.user',
  'a property of a Map': '.user',
  'a property of a Set': '.user',
  'a property of a Date': '.user',
  'a property of a Buffer': '.user',
}

/** These are no data, and a copy cannot show them. */
const IDENTITIES = [
  'the identity of a frozen object',
  'the lack of a prototype',
  'an object that occurs twice',
]

/** The places that a request keeps or refuses. Only a check cannot write a proxy. */
export const PLACES_IN_REQUESTS = Object.keys(HIDING_PLACES).filter(
  (it) => !IDENTITIES.includes(it),
)

export const KEPT_PLACES = Object.entries(HIDING_PLACES).filter(
  ([name]) => PLACES_IN_REQUESTS.includes(name) && !(name in LOST_PLACES) && name !== 'a proxy',
)

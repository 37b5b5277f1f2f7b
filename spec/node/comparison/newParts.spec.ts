import { combine, defineMachine } from 'rxraft'
import { expect, it } from 'vitest'
import { repaired as plain, Servers, type Sum } from './servers.ts'

const named = defineMachine({ initial: 0, commands: { add: (sum) => [sum + 1, sum + 1] } })
const combined = combine as (parts: object, options?: object) => unknown
const [ADD, MAIN] = [{ type: 'add' }, { main: 'app' }]

it.each([
  [
    'an old part that has had no command',
    combined({ app: plain, flags: plain }, MAIN),
    combined({ app: plain, flags: plain }, MAIN),
    1,
    false,
  ],
  ['a plain reducer', plain, combined({ app: plain, flags: plain }, MAIN), 1, true],
  [
    'a plain reducer, with named commands',
    plain,
    combined({ app: plain, flags: named }, MAIN),
    1,
    true,
  ],
  [
    'plain parts',
    combined({ app: plain }),
    combined({ app: plain, flags: named }),
    ['app', 1],
    true,
  ],
  [
    'a plain reducer, with `since`',
    plain,
    combined({ app: plain, flags: plain }, { ...MAIN, since: { flags: 1 } }),
    1,
    false,
  ],
  ['named commands', named, combined({ app: named, flags: plain }, MAIN), ADD, false],
  [
    'a part with named commands',
    combined({ app: named }),
    combined({ app: named, flags: plain }),
    ['app', ADD],
    false,
  ],
])(
  'a restart beside %s warns only of a new part that nothing guards',
  (_, before, after, command, warns) => {
    const servers = new Servers(before as Sum)
    servers.apply(command as number)
    servers.start(after as Sum, 'c')
    expect(servers.status('c').isCaughtUp).toBe(true)
    const warnings = servers.notices.filter((it) => it.endsWith('since-missing'))
    expect(warnings).toEqual(warns ? ['c since-missing'] : [])
  },
)

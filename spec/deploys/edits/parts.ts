import type { Edit, Feature, Traffic } from '../edit.ts'
import { reducers } from '../reducers.ts'
import { combined, FIRST, wrapped } from '../releases.ts'
import { FAILS, RESTART, UPGRADE, WORKS } from './common.ts'

const PLAIN: Traffic = { bookings: 'plain', hasJobs: false }
const NAMED: Traffic = { bookings: 'named', hasJobs: false }

/** From its version 1 on, a new flag has the value 'on'. */
const flagsOf = (version: number) => ({
  initial: {},
  version,
  apply: (all: object, name: string, context: { version: number }) => [
    { ...all, [name]: context.version === 0 ? 'set' : 'on' },
    null,
  ],
  query: (all: Record<string, string>, name: string) => all[name],
})

const flags = flagsOf(0)

const setsFlag =
  (answer: string) =>
  (name: string): Feature => ({ commands: [['flags', name]], query: ['flags', name], answer })

const ONE_PART = wrapped(reducers(), (app) => combined({ app }))
const TWO_PARTS = wrapped(reducers(), (app) => combined({ app, flags }))
const FLAGS_SINCE = wrapped(reducers(), (app) => combined({ app, flags }, { since: { flags: 1 } }))

const WITHOUT_SINCE = 'call it once all replicas have it. Prefer `since`'

export const PART_EDITS: readonly Edit[] = [
  {
    label: 'wraps the machine in `combine`, with `main`',
    after: wrapped(reducers(), (app) =>
      combined({ app, flags }, { main: 'app', since: { flags: 1 } }),
    ),
    traffic: PLAIN,
    feature: setsFlag('set'),
    ...WORKS,
    remedy: UPGRADE,
  },
  {
    label: 'wraps the machine in `combine`, without `main`',
    after: wrapped(FIRST, (app) => combined({ app })),
    traffic: PLAIN,
    ...FAILS,
    remedy: 'name the machine in `main`',
  },
  {
    label: 'adds a part with `since`',
    before: ONE_PART,
    after: FLAGS_SINCE,
    traffic: NAMED,
    feature: setsFlag('set'),
    ...WORKS,
    remedy: UPGRADE,
  },
  {
    label: 'adds a part without `since`',
    before: ONE_PART,
    after: TWO_PARTS,
    traffic: NAMED,
    feature: setsFlag('set'),
    isRefusedEarly: true,
    ...WORKS,
    remedy: WITHOUT_SINCE,
  },
  {
    label: 'adds a part beside `main`, without `since`',
    after: wrapped(reducers(), (app) => combined({ app, flags }, { main: 'app' })),
    traffic: PLAIN,
    feature: setsFlag('set'),
    isRefusedEarly: true,
    ...WORKS,
    remedy: WITHOUT_SINCE,
  },
  {
    label: 'raises the version of a part, with `upgrades`',
    before: FLAGS_SINCE,
    after: wrapped(reducers(), (app) =>
      combined({ app, flags: flagsOf(1) }, { since: { flags: 1 }, upgrades: { flags: [2] } }),
    ),
    traffic: NAMED,
    feature: setsFlag('on'),
    ...WORKS,
    remedy: UPGRADE,
  },
  {
    label: 'renames a part',
    before: TWO_PARTS,
    after: wrapped(reducers(), (shop) => combined({ shop, flags })),
    traffic: NAMED,
    ...FAILS,
    lone: 'stops',
    remedy: 'keep its name',
  },
  {
    label: 'removes a part that has had commands',
    before: TWO_PARTS,
    after: wrapped(reducers(), () => combined({ flags })),
    traffic: NAMED,
    ...FAILS,
    lone: 'stops',
    remedy: 'keep it',
  },
  {
    label: 'removes a part that has had no command',
    before: TWO_PARTS,
    after: ONE_PART,
    traffic: NAMED,
    ...WORKS,
    remedy: RESTART,
  },
]

import fc from 'fast-check'
import { addLetter, propose, resize, setLinks } from '../../../tools/playground/model/edits.ts'
import { setRunning, setSlow, type Edit } from '../../../tools/playground/model/edits.ts'
import { idsOf, newcomerOf, type Scenario } from '../../../tools/playground/model/scenario.ts'

const CLICKS: readonly ((id: string, peer: string, scenario: Scenario) => Edit)[] = [
  propose,
  propose,
  propose,
  (id) => setRunning(id, false),
  (id) => setRunning(id, true),
  (id) => setSlow(id, true),
  (id) => setSlow(id, false),
  (id, peer) => setLinks(id, [peer], false),
  (id, _, scenario) => setLinks(id, idsOf(scenario), false),
  (id, _, scenario) => setLinks(id, idsOf(scenario), true),
  (id) => addLetter('snapshot', id),
  (id) => addLetter('remove', id),
  (id) => addLetter('add', id),
  (_, __, { size }) => addLetter('add', newcomerOf(size)),
  (_, __, { size }) => resize(size === 3 ? 5 : 3),
]

const click = fc.tuple(fc.constantFrom(...CLICKS), fc.nat(59), fc.nat(59), fc.nat(50))

/** Scenarios that random clicks make. */
export const clicked: fc.Arbitrary<Scenario> = fc
  .noBias(fc.array(click, { maxLength: 20, size: 'max' }))
  .map((clicks) =>
    clicks.reduce<Scenario>(
      (scenario, [edit, one, other, at]) => {
        const ids = idsOf(scenario)
        const [id, peer] = [ids[one % ids.length]!, ids[other % ids.length]!]
        return edit(id, peer, scenario)({ scenario, at }).scenario
      },
      { size: 3, rows: {} },
    ),
  )

import { initialConfiguration } from '../../../../lib/protocol/members.ts'
import type { Save } from '../../../../lib/protocol/storage.ts'
import type { SavedIdentity } from '../../../../lib/protocol/types.ts'
import { batch, entriesOf, reopen, run, save, saveAll } from './run.ts'
import type { MakeStorage } from './makeStorage.ts'
import { assertEqual, assertFields, assertInvariantError } from '../assertions.ts'
import { type Law } from '../law.ts'

export const identityOf = (id: string | undefined, isConfirmed = false): SavedIdentity => {
  const addresses = { b: 'there:7', 'ü\u2028': 'x' }
  const initialMembers = initialConfiguration(['a', 'b', 'ü\u2028'], addresses, ['b'])
  return { server: 'a', id, isConfirmed, initialMembers }
}

export const identifying = (save: Save, identity: SavedIdentity): Save => ({ ...save, identity })

/** The contract of a storage for the identity of a cluster. */
export function identityLaws(it: Law, make: MakeStorage): void {
  it('keeps the latest identity, also through saves without one', async () => {
    const storage = await make()
    const [none, drawn] = [identityOf(undefined), identityOf('1f'.repeat(16))]
    await saveAll(storage, [identifying(save(1, 1, 'a'), none)])
    assertEqual((await reopen(storage)).identity, none)
    await saveAll(storage, [
      identifying(save(1, 1, 'a', batch(1, 1, ['x'])), identityOf('00'.repeat(16))),
      save(2, 1, 'a', batch(2, 1, ['y'])),
      identifying(save(3, 1, 'a', batch(3, 1, ['z'])), drawn),
      save(4, 1, 'a', batch(4, 1, ['!'])),
    ])
    const { identity, batches } = await reopen(storage)
    assertEqual(
      [identity, entriesOf(batches)],
      [drawn, ['1@1 command x', '2@1 command y', '3@1 command z', '4@1 command !']],
    )
  })

  it('keeps an identity that is saved without entries, and the existing term and vote', async () => {
    const storage = await make()
    const confirmed = identityOf('2e'.repeat(16), true)
    await saveAll(storage, [save(1, 3, 'b'), identifying(save(2, 3, 'b'), confirmed)])
    assertFields(await reopen(storage), { term: 3, vote: 'b', identity: confirmed })
  })

  it('keeps the initial members of a joining server, which are empty', async () => {
    const storage = await make()
    const joining = { ...identityOf(undefined), initialMembers: initialConfiguration([]) }
    await saveAll(storage, [identifying(save(1, 0, undefined), joining)])
    assertEqual((await reopen(storage)).identity, joining)
  })

  const cases = [
    ['another identity in place of a confirmed one', identityOf('00'.repeat(16), true)],
    ['to forget that an identity is confirmed', identityOf('2e'.repeat(16))],
    ['the identity of another server', { ...identityOf('2e'.repeat(16), true), server: 'b' }],
  ] as const
  for (const [what, wrong] of cases) {
    it(`refuses ${what}`, async () => {
      const storage = await make()
      const confirmed = identityOf('2e'.repeat(16), true)
      const node = run(storage, [identifying(save(1, 1, 'a'), confirmed)])
      await node.acknowledged(1)
      node.save$.next(identifying(save(2, 1, 'a', batch(1, 1, ['x'])), wrong))
      assertInvariantError(await node.ended())
      assertFields(await reopen(storage), { identity: confirmed, batches: [] })
    })
  }
}

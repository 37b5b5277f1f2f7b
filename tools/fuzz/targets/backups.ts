import { ok } from 'node:assert'
import { memory } from '../../../adapters/storage/memory.ts'
import { InvalidBackup } from '../../../lib/protocol/errors/backupErrors.ts'
import { msgpack, structuredCodec } from '../../../lib/codec.ts'
import { BackupWriter, verifyBackup } from '../../../node/backup/format.ts'
import { restoreCluster } from '../../../node/backup/restoreCluster.ts'
import { noFacts } from '../../../node/machines/common/facts.ts'
import { saveFacts } from '../../../node/machines/common/travel.ts'
import { SAMPLE_STATE } from '../sampleState.ts'
import { assertCounts, joinParts, partsOf, unlessRefused, type Target } from '../target.ts'

const HEADER = { index: 7, term: 2, server: 'a', createdAt: '2026-01-01T00:00:00.000Z' }

/** The parts are the format and the bodies of the frames. A backup that passes the check can be restored. */
export const backups: Target = {
  seeds() {
    const { encode } = structuredCodec()
    const header = (machine: string) =>
      JSON.stringify({ ...HEADER, machine, machineVersion: 1, consumers: [['mailer', 5]] })
    const { consumers, outbox, ...facts } = noFacts()
    const saved = {
      ...saveFacts({ consumers, outbox, ...facts }),
      outbox: outbox.piece(facts.seal),
    }
    return [
      joinParts(['\0', JSON.stringify(HEADER), msgpack().encode([['key', 'value', 3]])]),
      joinParts(['\x01', header('reducer'), encode(SAMPLE_STATE.rows)]),
      joinParts(['\x01', header('durable'), 'SQLite format 3']),
      joinParts(['\x02', header('reducer'), encode(saved), '', encode(1)]),
    ]
  },
  async check(input) {
    const [[format = 0], ...bodies] = partsOf(input)
    const writer = new BackupWriter()
    const backup = [
      writer.firstLine(((format % 3) + 1) as 1 | 2 | 3),
      ...bodies.map((body) => writer.frame(body)),
      writer.end(),
    ]
    const summary = await unlessRefused([InvalidBackup], () => verifyBackup(backup))
    if (summary === undefined) return
    const { id, index, term } = await restoreCluster(memory(), { backup })
    assertCounts(summary.index, summary.term, summary.machineVersion, index, term)
    ok(typeof id === 'string' && id !== '', 'the restored server has no id')
  },
}

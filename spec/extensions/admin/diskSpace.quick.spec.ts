import { promises as fs } from 'node:fs'
import { expect, it, onTestFinished, vi } from 'vitest'
import { spaceAt } from '../../../extensions/admin/monitoring/diagnosis.ts'

it.runIf(process.platform === 'linux')(
  'the space of a bind mount of Docker Desktop is right or unknown',
  async () => {
    const virtiofs = { type: 0x65735546, bsize: 1 << 20, blocks: 10, bavail: 3 }
    const statfs = vi.spyOn(fs, 'statfs').mockResolvedValue(virtiofs as never)
    onTestFinished(() => statfs.mockRestore())
    expect(await spaceAt('.')).toBeNull()
    statfs.mockResolvedValue({ ...virtiofs, frsize: 4096 } as never)
    expect(await spaceAt('.')).toEqual({ free: 3 * 4096, size: 10 * 4096 })
  },
)

import { describe, expect, it } from 'vitest'
import { allBut, runOn } from './host.ts'

const onLinux = describe.runIf(process.platform === 'linux')

onLinux.each(['reducer', 'sqlite', 'worker'])('a node with the machine %s', (machine) => {
  // Above 10 GiB, some reservations of WebAssembly would succeed, and others fail.
  it.each([2, 2.25, 2.5, 3, 4, 12, 24, 48])(
    'runs within %s GiB of addresses',
    async (gibibytes) => {
      const { stdout, stderr } = await runOn({ gibibytes }, machine)
      expect(stdout).toContain('ran within')
      expect(stderr).toContain(machine === 'worker' ? 'from the thread' : 'from the application')
    },
  )

  it('lets its application survive a full stderr', async () => {
    expect((await runOn({ isStderrFull: true }, machine)).stdout).toContain('ran within')
  })

  it('names the permission for threads if that is missing', async () => {
    const { stdout } = await runOn({ flags: allBut('--allow-worker') }, machine)
    expect(stdout).toContain('start Node.js with --allow-worker')
  })

  it('names a permission if it may only read', async () => {
    const flags = allBut('--allow-fs-write').filter((flag) => flag !== '--allow-worker')
    expect((await runOn({ flags }, machine)).stdout).toMatch(
      /start Node.js with --allow-(fs-write|worker)/,
    )
  })
})

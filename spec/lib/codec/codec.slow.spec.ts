import { execFile } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { expect, it } from 'vitest'
import { msgpack } from '../../../lib/codec.ts'
import { digest } from './cold.ts'

it.each([{}, { MSGPACKR_NATIVE_ACCELERATION_DISABLED: 'true' }])(
  'every process writes and reads the same, with %o and hardly any stack',
  async (env) => {
    const script = fileURLToPath(new URL('cold.ts', import.meta.url))
    const { stdout } = await promisify(execFile)(
      process.execPath,
      ['--stack-size=400', '--import', 'tsx', script, 'print'],
      { env: { ...process.env, ...env } },
    )
    expect(stdout.trim()).toBe(digest())
  },
)

it('a name of a field is not mistaken for a recent one whose characters equal its bytes', () => {
  const names = msgpack<object>()
  for (let code = 0x80; code < 0x4000; code++) {
    const name = String.fromCharCode(code)
    const value = { [Buffer.from(name).toString('latin1')]: 1, [name]: 2 }
    expect(Object.keys(names.decode(names.encode(value)))[1]).toBe(name)
  }
})

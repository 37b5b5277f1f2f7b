import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect, it } from 'vitest'
import { msgpack } from '../../../lib/codec.ts'
import { compile } from '../../../tools/rig/bundle.ts'
import { digest } from './cold.ts'

it.each([{}, { MSGPACKR_NATIVE_ACCELERATION_DISABLED: 'true' }])(
  'every process writes and reads the same, with %o and hardly any stack',
  async (env) => {
    const script = compile('spec/lib/codec/cold.ts', { rxraft: 'sources' })
    const { stdout } = await promisify(execFile)(
      process.execPath,
      ['--stack-size=400', script, 'print'],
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

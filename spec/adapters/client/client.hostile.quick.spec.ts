import { firstValueFrom } from 'rxjs'
import { crc32 } from 'node:zlib'
import { describe, expect, it } from 'vitest'
import { REQUEST_HEADER_BYTES } from '../../../adapters/client/protocol/codes.ts'
import { frame, HEADER_BYTES, writeHeader } from '../../../adapters/net/frame.ts'
import { HELLO, TestCluster, connectRaw } from './harness.ts'
import { eventually } from '../../../tools/rig/eventually.ts'

describe('a malformed client frame ends its connection and no other', () => {
  it.each([
    ['bytes that are no frame', () => new Uint8Array(64), 'unknown version 0'],
    ['a frame out of place', () => frame('open'), 'unexpected frame of type open from a client'],
    ['a message without a session', () => frame('message'), 'a head of 0 bytes'],
    ['an item of an unknown kind', () => message([99, 1, 0, 0, 0]), 'unknown request type 99'],
    ['an item that is cut off', () => message([2, 1, 0]), 'an item is incomplete'],
    [
      'a command without a name',
      () => message([2, 1, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0]),
      'a command without a session or with a wrong sequence number',
    ],
  ])("a client's connection ends after %s", async (_, bytes, said) => {
    const sites = await TestCluster.open('a')
    const [site] = sites.all
    const client = sites.client()
    await firstValueFrom(client.propose(1))
    const stranger = connectRaw(site!)
    stranger.sendHello(HELLO)
    await eventually(() => stranger.frames[0])
    stranger.write(bytes())
    await eventually(() => stranger.isClosed || undefined)
    expect(site!.notices.map(({ message }) => message)).toContainEqual(
      expect.stringContaining(said),
    )
    expect(await firstValueFrom(client.propose(1))).toMatchObject({ result: 'counted to 2' })
  })
})

/** A frame with these items and without a session. */
function message(items: readonly number[]): Uint8Array {
  const end = HEADER_BYTES + REQUEST_HEADER_BYTES
  const bytes = Uint8Array.from([...new Uint8Array(end), ...items])
  writeHeader(bytes, 0, end, 'message', items.length, crc32(Uint8Array.from(items)))
  return bytes
}

import { expect, it } from 'vitest'
import { PAGES } from '../../../tools/build/entries.ts'
import { pageFiles } from '../../../tools/build/page.ts'
import { cluster } from '../cluster.ts'

it.each(Object.values(PAGES))(
  'the whole dashboard of %s has at most 64 kB, compressed',
  async (folder) => {
    const files = [...(await pageFiles(folder)).values()]
    expect(files.reduce((sum, { length }) => sum + length, 0)).toBeLessThanOrEqual(64_000)
  },
)

it('the dashboard may run only its own script, and connect only to members', async () => {
  const { places, leader } = await cluster('ab')
  await leader()
  const origins = Object.values(places).map((place) => place.split(' ')[1]!)
  const { headers } = await fetch(`${origins[0]}/ui`, { method: 'HEAD' })
  expect(headers.get('content-security-policy')!.split('; ')).toEqual(
    expect.arrayContaining([
      "default-src 'none'",
      "script-src 'self'",
      "style-src 'self'",
      `connect-src 'self' ${origins.join(' ')}`,
    ]),
  )
})

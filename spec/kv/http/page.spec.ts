import { expect, it } from 'vitest'
import { needOf } from '../../../extensions/admin/access/rights.ts'
import { targetOf } from '../../../extensions/admin/http/requests.ts'
import { PAGES } from '../../../tools/build/entries.ts'
import { pageFiles } from '../../../tools/build/page.ts'
import { cluster } from '../cluster.ts'

it.each(Object.values(PAGES))(
  'the whole dashboard of %s has at most 65 kB, compressed',
  async (folder) => {
    const files = [...(await pageFiles(folder)).values()]
    expect(files.reduce((sum, { length }) => sum + length, 0)).toBeLessThanOrEqual(65_000)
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

it('a browser at the root reaches the dashboard, without a token', async () => {
  const { places, leader } = await cluster('a')
  await leader()
  const origin = Object.values(places)[0]!.split(' ')[1]!
  const headers = { 'accept-language': 'en', 'sec-fetch-site': 'none' }
  expect(await fetch(origin, { headers })).toMatchObject({ status: 200, url: `${origin}/ui` })
  expect(await (await fetch(`${origin}/dashboard`, { headers })).text()).toContain('open /ui')
  expect(needOf('GET', targetOf('/'))).toBeUndefined()
})

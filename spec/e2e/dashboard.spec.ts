import { describe, it, onTestFinished } from 'vitest'
import { lacksBrowser, openRow, shows, useBrowser } from './browser/dashboard.ts'
import { Servers } from './servers.ts'

describe.skipIf(lacksBrowser)('the dashboard', { timeout: 90_000 }, () => {
  const open = useBrowser()

  it('shows a healthy cluster', async () => {
    const servers = await Servers.create()
    onTestFinished(async () => servers.close())
    servers.startAll()
    const page = await open(`${(await servers.leader()).http}/ui`)
    await shows(page, 'Healthy. One server to spare.')
    await openRow(page, 'a')
  })
})

import { firstValueFrom } from 'rxjs'
import { connect } from 'rxraft/client'
import { expect, it } from 'vitest'
import { WebSocket } from 'ws'
import { compile } from '../../tools/rig/bundle.ts'
import { startNode } from '../../tools/rig/child.ts'
import { forTest } from '../support/forTest.ts'

it('all visitors of the example page share one counter, and SIGTERM ends its server', async () => {
  const child = forTest(startNode([compile('examples/page.ts', { rxraft: 'sources' })]))
  const url = await child.until(() => /http:\S+/.exec(child.stdout)?.[0], 'the URL')
  expect(await (await fetch(url)).text()).toContain('src="/page.js"')
  expect(await (await fetch(`${url}/page.js`)).text()).toContain('/clients')

  const servers = [`${url.replace('http', 'ws')}/clients`]
  const [one, other] = [1, 2].map(() => connect({ servers, cluster: 'page', WebSocket }))
  expect(await firstValueFrom(one!.propose(1))).toMatchObject({ result: 1 })
  expect(await firstValueFrom(other!.propose(1))).toMatchObject({ result: 2 })
  one!.close()
  other!.close()

  expect((await child.end('SIGTERM')).code).toBe(0)
})

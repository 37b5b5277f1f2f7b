import { posix } from 'node:path'
import { hashOf } from '../playground/model/link.ts'
import { READY } from '../playground/model/ready.ts'

const LINK = /\[([^\]]+)\]\([^)\s]*testing\.md#scenarios\)/g

/** Lets `[An election](testing.md#scenarios)` open that scenario: only the site has a playground to link to. */
export const linkScenarios = (page: string, text: string): string =>
  text.replace(LINK, (_, name: string) => {
    const ready = READY.find((it) => it.name === name)
    if (ready === undefined) {
      const names = READY.map((it) => it.name).join(', ')
      throw new Error(`${page} links to the scenario "${name}", but the playground has: ${names}`)
    }
    return `[${name}](${posix.relative(posix.dirname(page), 'play')}/${hashOf(ready.scenario)})`
  })

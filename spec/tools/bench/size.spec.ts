import { expect, it } from 'vitest'
import { minified } from '../../../tools/bench/suites/size.ts'

it('the measured size covers the entry point, but not rxjs', async () => {
  const text = new TextDecoder().decode(await minified('node/main.ts'))
  expect(text).toMatch(/from"rxjs"/)
  expect(text).toContain('electionTimeout')
  expect(text).not.toContain('createOperatorSubscriber')
})

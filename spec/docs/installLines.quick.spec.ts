import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { documents } from './blocks.ts'

it('the manual installs RxJS with the major version that the package needs', () => {
  const { peerDependencies } = JSON.parse(readFileSync('package.json', 'utf8')) as {
    peerDependencies: { rxjs: string }
  }
  const installed = documents().flatMap(
    (file) => readFileSync(file, 'utf8').match(/(?<=npm install [^`\n]*)\brxjs[^\s`]*/g) ?? [],
  )
  expect(new Set(installed)).toEqual(new Set([`rxjs@${/\d+/.exec(peerDependencies.rxjs)![0]}`]))
})

import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { documents } from './blocks.ts'

it('no page but the README depends on whether the package is on npm', () => {
  const pages = [...documents(), 'examples/monitor/README.md'].filter(
    (file) =>
      file !== 'README.md' &&
      /not on npm|not published|rxraft\S*\.tgz/.test(readFileSync(file, 'utf8')),
  )
  expect(pages).toEqual([])
})

it('the manual installs RxJS with the major version that the package needs', () => {
  const { peerDependencies } = JSON.parse(readFileSync('package.json', 'utf8')) as {
    peerDependencies: { rxjs: string }
  }
  const installed = documents().flatMap(
    (file) => readFileSync(file, 'utf8').match(/(?<=npm install [^`\n]*)\brxjs[^\s`]*/g) ?? [],
  )
  expect(new Set(installed)).toEqual(new Set([`rxjs@${/\d+/.exec(peerDependencies.rxjs)![0]}`]))
})

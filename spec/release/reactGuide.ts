import { expect, onTestFinished } from 'vitest'
import { Nginx, type NginxOptions } from '../../tools/rig/nginx.ts'
import { blocksOf } from '../docs/blocks.ts'

const blocks = blocksOf('docs/guide/react.md')

export const blockOf = (mark: string): string =>
  blocks.find(({ marks }) => marks.includes(mark))!.code

/** Runs nginx with the lines of the guide until the test ends. `hostOf` locates replica 1, 2 or 3. */
export async function nginxOfGuide(
  hostOf: (n: number) => string,
  options: Pick<NginxOptions, 'tls'> = {},
): Promise<Nginx> {
  // `Nginx` writes this block itself, so the guide must have the same form.
  expect(blockOf('upstream')).toMatch(/^upstream app {(\s+server \S+ max_fails=0;){3}\s}$/)
  const upstreams = blockOf('upstream')
    .match(/(?<=127\.0\.0\.1:300)\d/g)!
    .map(Number)
    .map(hostOf)
  const location = /^location \/ {(.*)}$/s.exec(blockOf('location'))![1]!
  const nginx = await Nginx.start({ upstreams, location, ...options })
  onTestFinished(() => nginx.stop())
  return nginx
}

// Runs `check:release` in small repositories, with real clones, installations and runs of Vitest.
import {
  cpSync,
  existsSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { join, resolve } from 'node:path'
import { expect, it } from 'vitest'
import { RECORD } from '../../../tools/release/outcomes.ts'
import { git } from '../../../tools/release/tree.ts'
import { startNode } from '../../../tools/rig/child.ts'
import { forTest } from '../../support/forTest.ts'
import { Repository, type Files } from './repository.ts'

const FILES: Files = {
  '.gitignore': 'data\nnode_modules\n',
  '.ci/install': '',
  'tools/rig/child.ts': `export * from ${JSON.stringify(resolve('tools/rig/child.ts'))}`,
  'package.json': '{"type":"module"}',
  'package-lock.json': '{"lockfileVersion":3,"packages":{"":{}}}',
  'vitest.config.ts': `export default { test: {
    globals: true, maxWorkers: 1, testTimeout: 0, tags: [{ name: 'release' }],
    sequence: { sequencer: class { sort = (all) => all.sort((a, b) => a.moduleId.localeCompare(b.moduleId)) } },
  } }`,
}

const command = (name: string, line: string, more = '') =>
  `{ name: '${name}', command: ${JSON.stringify(line)}, inputs: (it) => it.outsideOfSpecs(), ${more} }`

const specs = (name: string, more = '') =>
  `{ name: '${name}', specs: paths.filter((it) => it.startsWith('spec/${name}/')), ${more} }`

/** A test that notes its name in `$HOME/runs`, and then runs `body`. */
const spec = (name: string, body = '', options = '{}') => `import fs from 'node:fs'
const home = process.env.HOME
it('runs', ${options}, async () => { fs.appendFileSync(home + '/runs', '${name} '); ${body} })`

function project(checks: readonly string[], files: Files = {}) {
  const repository = new Repository()
  const { root, parent } = repository
  // The project and its candidates lie in `parent`, and find their packages there.
  symlinkSync(resolve('node_modules'), join(parent, 'node_modules'))
  cpSync('tools/release', join(root, 'tools/release'), { recursive: true })
  const list = `export const checksOf = (paths) => [${checks.join()}]`
  repository.commit({ ...FILES, 'tools/release/checks.ts': list, ...files })

  const env = { ...process.env, HOME: parent, TMPDIR: parent, SWEEP: 'one cell' }
  const start = (...args: string[]) =>
    forTest(startNode(['--import', 'tsx', 'tools/release/main.ts', ...args], { cwd: root, env }))
  const runs = join(parent, 'runs')
  const ran = () => (existsSync(runs) ? readFileSync(runs, 'utf8').trim() : '')
  const resultOf = async (child: ReturnType<typeof start>) => {
    const { code } = await child.exited
    const result = {
      code,
      ran: ran(),
      table: child.stdout.replace(/ +/g, ' '),
      notes: child.stderr,
    }
    rmSync(runs, { force: true })
    expect(readdirSync(parent).filter((it) => it.includes('candidate'))).toEqual([])
    return result
  }
  const allow = () => writeFileSync(join(parent, 'allowed'), '')
  return {
    repository,
    start,
    ran,
    resultOf,
    allow,
    check: (...args: string[]) => resultOf(start(...args)),
  }
}

const WAIT = 'until test -e ~/allowed; do sleep 0.05; done'

it('after a spec is mended, only that spec runs again', async () => {
  const { repository, check } = project(
    [command('size', 'printf "size " >> ~/runs; echo " 7 kB"', 'isReport: true'), specs('x')],
    { 'spec/x/a.spec.ts': spec('a'), 'spec/x/b.spec.ts': spec('b', 'expect(1).toBe(2)') },
  )
  const failed = await check()
  expect(failed).toMatchObject({ code: 1, ran: 'size a b' })
  expect(failed.table).toContain('size passed\nx failed files: 1 failed, 1 passed\n')
  expect(failed.table).toContain('failed: spec/x/b.spec.ts')
  expect(failed.table).not.toContain('You can release')

  repository.commit({ 'spec/x/b.spec.ts': spec('b') })
  const mended = await check()
  expect(mended).toMatchObject({ code: 0, ran: 'b' })
  expect(mended.table).toMatch(/^ 7 kB\n\nCommit (\w{8}),.*2 of 2 passed. You can release \1/s)
  expect(await check()).toEqual({ ...mended, ran: '', notes: '' })
  expect(await check('--list', '--commit', 'HEAD~1')).toMatchObject({ code: 1, ran: '' })
  expect((await check('size')).table).not.toContain('You can release')
})

it('a commit takes the record to a new machine, without the outcomes of earlier commits', async () => {
  const { repository, check } = project([command('x', 'printf x >> ~/runs')])
  await check()
  repository.commit({ file: 'new' })
  expect(await check()).toMatchObject({ code: 0, ran: 'x' })
  repository.commit({})
  git(repository.root, 'clean', '-fdx')
  const { table, ran } = await check()
  expect([table, ran]).toEqual([expect.stringContaining('You can release'), ''])
  expect(readFileSync(join(repository.root, RECORD), 'utf8')).toMatch(/^\w+ passed\n$/)
})

it('a failed command runs again without its progress, and does not stop the others', async () => {
  const line = 'test -e "$PROGRESS" || printf "x " >> ~/runs; touch "$PROGRESS"; test -e ~/allowed'
  const { check, allow } = project([command('x', line), command('y', 'printf y >> ~/runs')])
  expect(await check()).toMatchObject({ code: 1, ran: 'x y' })
  allow()
  expect(await check()).toMatchObject({ code: 0, ran: 'x' })
})

it('a check sees the commit, and no edit, variable or leftover of another check', async () => {
  const { repository, start, ran, resultOf, allow } = project(
    [
      command('x', `printf "x " >> ~/runs; ${WAIT}; cat file >> ~/runs; echo x | tee file > new`),
      command('y', 'cat file >> ~/runs; test ! -e new && test -z "$SWEEP"'),
    ],
    { file: 'committed ' },
  )
  repository.write({ file: 'edited ', new: '' })
  const child = start()
  await child.until(() => ran() === 'x', 'the first check')
  repository.commit({ file: 'later ' })
  allow()
  const result = await resultOf(child)
  expect(result).toMatchObject({ code: 0, ran: 'x committed committed' })
  expect(result.notes).toContain('uncommitted changes')
  expect((await resultOf(start('--list'))).table).toContain('x not run\ny not run')
})

it('an interrupted command has not passed although it exits with 0, and keeps its progress', async () => {
  const line = `trap 'exit 0' TERM; printf "x " >> "$PROGRESS"; cat "$PROGRESS" >> ~/runs; ${WAIT}`
  const { start, ran, resultOf, check, allow } = project([command('x', line), command('y', 'true')])
  const child = start()
  await child.until(() => ran() === 'x', 'the first check')
  child.signal('SIGINT')
  const { code, table } = await resultOf(child)
  expect([code, table]).toEqual([1, expect.stringContaining('x not run\ny not run')])
  allow()
  expect(await check()).toMatchObject({ code: 0, ran: 'x x' })
})

it('interrupted specs resume with the file that was running', async () => {
  const hang = "if (!fs.existsSync(home + '/allowed')) await new Promise(() => {})"
  const { start, ran, resultOf, check, allow } = project([specs('x')], {
    'spec/x/a.spec.ts': spec('a'),
    'spec/x/b.spec.ts': `it('passes first', () => {})\n${spec('b', hang)}`,
    'spec/x/c.spec.ts': spec('c'),
  })
  const child = start()
  await child.until(() => ran() === 'a b', 'the second file')
  child.signal('SIGTERM')
  expect((await resultOf(child)).table).toContain('x not run files: 2 not run, 1 passed')
  allow()
  expect(await check()).toMatchObject({ code: 0, ran: 'b c' })
})

it('a file passes only if tests of it ran, and nothing went wrong around them', async () => {
  const TAGGED = "{ tags: ['release'] }"
  const leak = 'Promise.reject(new Error()); await new Promise(setImmediate)'
  const { check } = project(
    [specs('x'), specs('tagged', "tag: 'release'"), specs('leak'), specs('crash'), specs('lost')],
    {
      'spec/x/skipped.spec.ts': "it.skip('is skipped', () => {})",
      'spec/x/only.spec.ts': "it.only('hides', () => {}); it('is hidden', () => {})",
      'spec/x/hook.spec.ts': "it('passes', () => {}); afterAll(() => { throw new Error() })",
      'spec/tagged/a.spec.ts': spec('untagged'),
      'spec/tagged/b.spec.ts': spec('tagged', '', TAGGED),
      'spec/tagged/c.spec.ts': `it.skip('is skipped', ${TAGGED}, () => {})`,
      'spec/tagged/d.spec.ts': 'throw new Error()',
      'spec/leak/a.spec.ts': spec('before'),
      'spec/leak/b.spec.ts': spec('leak', leak),
      'spec/crash/a.spec.ts': spec('crash', "process.kill(process.pid, 'SIGKILL')"),
    },
  )
  const { code, ran, table } = await check()
  expect([code, ran]).toEqual([1, 'tagged before leak crash'])
  expect(table.split('\n').slice(1, 6)).toEqual([
    'x failed files: 2 failed, 1 skipped',
    'tagged failed files: 1 failed, 1 skipped, 1 passed, 1 untagged',
    'leak failed files: 2 failed',
    expect.stringMatching(/^crash (failed|not run)/),
    'lost skipped files: none',
  ])
})

it.each<[string, string[], Files]>([
  ['there is no check "z": choose from x', ['z'], {}],
  ['there is no commit "v9"', ['--commit', 'v9'], {}],
  ["Unknown option '--since'", ['--since', 'HEAD'], {}],
  ['--seed is "1.5"', ['--seed', '1.5'], {}],
  ['checks.ts differs from', [], { 'tools/release/checks.ts': 'export const checksOf = () => []' }],
])('check:release refuses to run with: %s', async (message, args, edits) => {
  const { repository, check } = project([command('x', 'printf x >> ~/runs')])
  repository.write(edits)
  const { code, ran, notes } = await check(...args)
  expect([code, ran, notes]).toEqual([2, '', expect.stringContaining(message)])
})

it('no check runs if the installation fails', async () => {
  const { check } = project([command('x', 'printf x >> ~/runs')], { '.ci/install': 'exit 1' })
  const { code, ran, notes } = await check()
  expect([code, ran, notes]).toEqual([2, '', expect.stringContaining('.ci/install" failed')])
})

// Each way in which pm2 asks a process to stop passes the vote on, and finishes the jobs.
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { folderWith, remove } from '../../docs/run.ts'
import { pm2 } from './supervisors.ts'

/** The first process has the only vote, and a job that ends after the vote has gone. */
const programWith = (options: string, more: string): string => `
  import { appendFileSync } from 'node:fs'
  import { setTimeout } from 'node:timers/promises'
  import { filter, firstValueFrom } from 'rxjs'
  import { combine } from 'rxraft'
  import { coordinate, coordination } from 'rxraft/coordination'
  import { replica } from 'rxraft/replica'

  const note = (line) => appendFileSync('journal', line + '\\n')
  const node = await replica({ machine: combine(coordination), directory: 'data', sameHost: true, ${options} })
  const queue = coordinate(node).queue('jobs')
  const votes = (wanted) => firstValueFrom(node.members$.pipe(filter(({ voters }) => voters.includes(node.id) === wanted)))
  if (process.env.name === 'first') {
    process.on('exit', (code) => note('exit ' + code))
    ${more}
    await queue.add(1)
    await queue.add(2)
    queue.work(async ({ value }) => {
      note('begins ' + value)
      await votes(false).then(() => setTimeout(300))
      note('ends ' + value)
    }).subscribe()
  } else {
    process.on('SIGUSR2', () => queue.work(({ value, attempt }) => note('next ' + [value, attempt])).subscribe())
    note('ready')
  }`

const CLEANUP = `process.on('message', (it) => it === 'shutdown' && node.leave().then(() => setTimeout(200)).then(() => note('clean')))`

const BY_VARIABLE = { PM2_KILL_USE_MESSAGE: 'true' }
const BY_FLAG = 'block.js -i 1 --shutdown-with-message'
const HANDLED = 'handleSignals: true'

it.for([
  { way: 'a signal' },
  { way: 'the signal of PM2_KILL_SIGNAL', env: { PM2_KILL_SIGNAL: 'SIGHUP' } },
  { way: 'a signal that `npm start` repeats', script: 'npm -- start' },
  { way: 'a signal to npm and its shell', script: 'npm -- run shell' },
  { way: 'a message by flag', script: BY_FLAG, last: [] },
  { way: 'a message by variable', env: BY_VARIABLE, script: 'block.js', last: [] },
  {
    way: 'a message, with `handleSignals` and a timer',
    env: BY_VARIABLE,
    options: HANDLED,
    more: 'setInterval(() => {}, 1000)',
  },
  {
    way: 'a message, with a cleanup',
    script: BY_FLAG,
    options: HANDLED,
    more: CLEANUP,
    last: ['clean', 'exit 0'],
  },
])('after $way, the vote moves and the job ends', async (row) => {
  const { env, script = 'block.js -i 1', options = '', more = '', last = ['exit 0'] } = row
  const folder = folderWith(programWith(options, more))
  onTestFinished(() => remove(folder))
  const scripts = { start: 'exec node block.js', shell: 'node block.js' }
  const manifest = JSON.parse(readFileSync('package.json', 'utf8')) as object
  writeFileSync(join(folder, 'package.json'), JSON.stringify({ ...manifest, scripts }))
  writeFileSync(join(folder, 'journal'), '')
  const journal = () => readFileSync(join(folder, 'journal'), 'utf8').split('\n').slice(0, -1)
  const { call } = pm2(folder, { ...process.env, ...env })
  await call(`start --name first --kill-timeout ${last.length > 0 ? 30_000 : 10_000} ${script}`)
  await expect.poll(journal).toContain('begins 1')
  await call('start --name second --force block.js')
  await expect.poll(journal).toContain('ready')
  await call('stop first')
  await call('sendSignal SIGUSR2 second')
  await expect.poll(journal).toEqual(['begins 1', 'ready', 'ends 1', ...last, 'next 2,1'])
})

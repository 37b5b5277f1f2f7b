import { execFile } from 'node:child_process'
import { rmSync } from 'node:fs'
import { createServer } from 'node:http'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, onTestFinished, vi } from 'vitest'
import { containing, listen } from '../../../kv/support.ts'
import { eventually } from '../../../../tools/rig/eventually.ts'
import { copy, got, outcomeOf, type Remedy } from '../remedy.ts'
import { Stores, success, typed } from '../stores.ts'

/** Runs `rxraft` in a process of its own. */
function program(line: readonly string[], { env = process.env, before = [] as string[] }) {
  const ending = promisify(execFile)(process.execPath, [...before, 'dist/kv/cli.js', ...line], {
    env,
  })
  onTestFinished(() => void ending.child.kill('SIGKILL'))
  return ending
}

/** Removes `c`, and lets `d` join. */
async function replace(stores: Stores): Promise<void> {
  await stores.haveKey('ab')
  await typed(`members remove c ${stores.servers('ab')}`)
  await stores.join('d', 'a')
  await stores.haveKey('abd')
}

/** A single server that is restarted with two more in its list, which are empty. */
async function grownByList(): Promise<Stores> {
  const stores = await Stores.of('a')
  await stores.start('abc', stores.members('abc'))
  await stores.ends('a', 1, 'unknown-members')
  await stores.ends(await eventually(() => [...'bc'].find(stores.hasEnded)), 1, 'second-cluster')
  return stores
}

export const starts: Remedy[] = [
  {
    title: 'a server starts when the process on its port stops',
    advice: {
      'error listen': 'Stop that process',
      'trouble exit code 1': ['Look up the code', 'The directory is unchanged'],
    },
    async follow() {
      const stores = await Stores.of('a')
      await stores.stop('a')
      const other = createServer()
      await listen(other, Number(stores.peer('a').split(':')[1]))
      await stores.start('a')
      await stores.ends('a', 1, 'listen').finally(() => other.close())
      await stores.start('a')
      await stores.haveKey('a')
    },
  },
  {
    title: 'a wrong setting is corrected and checked, and `config check` shows which one counts',
    advice: {
      'trouble exit code 2': 'Correct the setting, and run [`rxraft config check`]',
      'trouble a server ignores a setting': "`rxraft config check` shows each setting's origin",
    },
    async follow() {
      const stores = await Stores.open()
      const line = (flags: string) =>
        stores.arguments('a', `${stores.members('a')} ${flags}`).join(' ')
      expect(await typed(`serve ${line('--max-value many')}`, 2)).toContain('--max-value')
      vi.stubEnv('RXRAFT_MAX_VALUE', '2000')
      onTestFinished(() => void vi.unstubAllEnvs())
      expect(await typed(`config check ${line('--max-value 9')}`)).toMatch(
        /max-value +9 +command line/,
      )
      expect(await typed(`config check ${line('')}`)).toMatch(/max-value +2000 +RXRAFT_MAX_VALUE/)
    },
  },
  {
    title: 'the log of a failed server names an unknown variable, and the error whose advice helps',
    advice: {
      'notice failed': 'stops with exit code 1',
      'notice unknown-variable': "see 'rxraft serve --help'",
      'error wrong-cluster': 'Correct the option `cluster`',
    },
    async follow() {
      const stores = await Stores.of('a')
      await stores.stop('a')
      const line = ['serve', ...stores.arguments('a', stores.members('a'))]
      const env = { ...process.env, RXRAFT_LARGEST: '2000', RXRAFT_CLUSTER: 'shop' }
      const ended = await outcomeOf(() => program(line, { env }))
      const { stderr } = ended as { stderr: string }
      got('notice failed', copy(/event=failed (.*)/, stderr))
      got('error wrong-cluster', copy(/^rxraft: wrong-cluster: (.*)/m, stderr))
      await stores.start(
        'a',
        `${stores.members('a')} --cluster ${copy(/to cluster "(.*?)"/, stderr)}`,
      )
      await stores.haveKey('a')
      got('notice unknown-variable', copy(/event=unknown-variable (.*)/, stderr))
      vi.stubEnv(copy(/(RXRAFT_MAX_VALUE)/, await typed('serve --help')), '2000')
      onTestFinished(() => void vi.unstubAllEnvs())
      expect(await typed(`config check ${line.slice(1).join(' ')}`)).toMatch(/max-value +2000/)
    },
  },
  {
    title: 'the log of a crashed peer has the error that ended it',
    advice: { 'notice peer-crashed': 'read its log' },
    async follow() {
      const stores = await Stores.of('ab')
      await stores.stop('b')
      const bug =
        "data:text/javascript,process.stdin.on('data', () => { throw new Error('a bug') })"
      const ending = program(['serve', ...stores.arguments('b', stores.members('ab'))], {
        before: ['--import', bug],
      })
      await stores.haveKey('b')
      ending.child.stdin!.write('now')
      await expect(ending).rejects.toMatchObject({ stderr: containing('Error: a bug') })
      await stores.logs('a', 'peer-crashed')
      await stores.start('b')
      await stores.haveKey('ab')
    },
  },
  {
    title: 'the host of a removed server joins under a new id',
    advice: { 'trouble exit code 3': 'the host under a new id' },
    async follow() {
      const stores = await Stores.of('a')
      await stores.join('b', 'a', '--learner')
      await stores.haveKey('b')
      await typed(`members remove b ${stores.servers('a')}`)
      expect(await stores.ends('b', 3)).toContain(
        'join under another id and with an empty directory',
      )
      await stores.empty('b')
      await stores.join('b', 'a', '--id b2')
      await stores.haveKey('ab')
    },
  },
  {
    title: 'a voter whose own directory is lost is replaced, because an empty one is refused',
    advice: {
      'error wrong-server': 'If its own is lost, replace c by a server with another id',
      'trouble fewer than half of the voters lost their disks': 'replace',
      'trouble A disk that lost data': 'It then refuses an empty directory, as with `--join`',
    },
    async follow() {
      const stores = await Stores.of('abc')
      await stores.empty('c')
      await stores.stop('b')
      await stores.start('c', `${stores.members('abc')} --data ${stores.data('b')}`)
      await stores.ends('c', 1, 'wrong-server')
      await stores.stop('c')
      await stores.start('b')
      for (const flags of [`--join ${stores.url('a')}`, `${stores.members('abc')} --existing`]) {
        await stores.start('c', flags)
        expect(await stores.ends('c', 1)).toContain(
          'remove c from the members, and join under another id',
        )
      }
      await replace(stores)
    },
  },
  {
    title: 'a server whose volume is not mounted asks for that before it asks for a removal',
    advice: { 'trouble A disk that lost data': 'Start `rxraft serve --member` with `--existing`' },
    async follow() {
      const stores = await Stores.of('a')
      const flags = `${stores.members('a')} --existing`
      await stores.start('a', `${flags} --data ${stores.data('unmounted')}`)
      expect(await stores.ends('a', 1)).toContain("check '--data' and its volume")
      await stores.start('a', flags)
      await stores.haveKey('a')
    },
  },
  {
    title: 'a server that was started on another directory has its data with the right `--data`',
    advice: {
      'notice cluster-bootstrapped': 'stop them and look at `--data`',
      'trouble all data is gone': 'check `directory` and the volumes',
    },
    async follow() {
      const stores = await Stores.of('a')
      await stores.start('a', `${stores.members('a')} --data ${stores.data('elsewhere')}`)
      await stores.logs('a', 'cluster-bootstrapped')
      await stores.start('a', stores.members('a'))
      await stores.haveKey('a')
    },
  },
  {
    title: 'servers that began a second cluster join the first with empty directories',
    advice: {
      'error unknown-members':
        'Start a with --member for a only, and b and c on empty directories with --join',
      'error second-cluster': 'Start a with its old --member list',
    },
    async follow() {
      const stores = await grownByList()
      await stores.start('a', stores.members('a'))
      await stores.empty('bc')
      await stores.join('bc', 'a')
      await stores.haveKey('abc')
    },
  },
  {
    title: 'servers that began a second cluster keep it, if the old data is not wanted',
    advice: {
      'error second-cluster': 'empty its directory, and delete the file second-cluster here',
    },
    async follow() {
      const stores = await grownByList()
      await stores.empty('a')
      for (const id of [...'bc'].filter(stores.hasEnded))
        rmSync(join(stores.data(id), 'second-cluster'))
      await stores.start('abc')
      await stores.write('a')
      await stores.haveKey('abc')
    },
  },
  {
    title: 'a server joins with a corrected `--join`',
    advice: { 'notice join-waiting': "correct '--join'" },
    async follow() {
      const stores = await Stores.of('a')
      await stores.start('b', `--join ${stores.url('e')}`)
      await stores.logs('b', 'join-waiting')
      await stores.join('b', 'a')
      await stores.haveKey('b')
    },
  },
  {
    title: 'a server that only its own `--member` names joins by the command in its log',
    advice: { 'notice not-member': 'Add it: rxraft members add d HOST:PORT,http://HOST:PORT' },
    async follow() {
      const stores = await Stores.of('abc')
      await stores.start('d', stores.members('abcd'))
      await stores.logs('d', 'not-member')
      await typed(`members add d ${stores.address('d')} ${stores.servers('abc')}`)
      await stores.haveKey('d')
    },
  },
  {
    title: 'a server publishes the address that replaces 0.0.0.0 in `--member`',
    advice: {
      'notice address-unusable':
        'give an address of this machine in --advertise (with --join) or --member',
    },
    async follow() {
      const stores = await Stores.open()
      await stores.start('a', stores.members('a').replace('//127.0.0.1', '//0.0.0.0'))
      await stores.logs('a', 'address-unusable')
      await stores.start('a', stores.members('a'))
      await stores.logs('a', 'address-changed')
      expect((await success(stores.request('a', '/members'))).text).not.toContain('0.0.0.0')
    },
  },
]

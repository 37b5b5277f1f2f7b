import { readFileSync } from 'node:fs'
import { raft } from 'rxraft'
import { checkReplicaOptions } from 'rxraft/replica'
import { coordination } from 'rxraft/coordination'
import { memory } from 'rxraft/storage/memory'
import { expect, it } from 'vitest'
import { checkNames } from '../../../extensions/replica/checks.ts'
import { SETUP_OPTION_NAMES } from '../../../lib/options/names.ts'

const machine = { initial: 0, apply: (n: number) => [n, n] as const }

const { file, tcp, replica, coordinate, startThread, admin, archive } = SETUP_OPTION_NAMES
const otherCalls = { coordinate, startThread, admin, archive }
const placed = (homes: Record<string, string>) =>
  Object.entries(homes).flatMap(([home, names]) => names.split(/\s+/).map((it) => [it, home]))

/** `replica()` has these itself, or decides them. */
const OWN = 'id listen peers cluster secret tls strict scheduler random slabBytes'.split(' ')

it.each(
  placed({ 'the option `file`': file, 'the option `tcp`': tcp, ...otherCalls }).filter(
    ([option]) => !OWN.includes(option!),
  ),
)('replica() sends %s to %s', (option, home) => {
  const options = { machine, directory: 'data', strict: true, [option]: 1 }
  expect(() => checkReplicaOptions(options)).toThrow(`give ${option} to ${home}`)
})

it.each(placed({ replica, ...otherCalls }))('raft() sends %s to %s', (option, home) => {
  expect(() => raft({ id: 'a', machine, strict: true, [option]: 1, storage: memory() })).toThrow(
    `give ${option} to ${home}`,
  )
})

it.each(placed({ replica }))('%s is an option of %s', (option) => {
  expect(() => checkNames('replica', { [option]: 1 })).not.toThrow()
})

const DECLARED_IN: Readonly<Record<string, string>> = {
  coordinate: 'extensions/coordination/client/options.ts',
  startThread: 'extensions/thread/handle/startThread.ts',
  admin: 'extensions/admin/application/options.ts',
  archive: 'extensions/archive/checkNames.ts',
}

it.each(placed(otherCalls))('%s is an option of %s', (option, call) => {
  const [, names] = new RegExp(`${call}:\\s+'(.*?)'`).exec(
    readFileSync(DECLARED_IN[call]!, 'utf8'),
  )!
  expect(names!.split(' ')).toContain(option)
})

it('`machine: coordination` is told to use combine', () => {
  expect(() => raft({ id: 'a', machine: coordination as never, storage: memory() })).toThrow(
    '`combine`',
  )
})

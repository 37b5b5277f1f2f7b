// A rolling deploy works, or its first replica stops and changes nothing, while the others serve.
import type { RaftError } from 'rxraft'
import { expect } from 'vitest'
import { outcomeOf } from './cells.ts'
import { expectReady, type Deployment } from './deployment.ts'
import type { Outcome } from './edit.ts'
import type { Incarnation } from './servers.ts'

/** Servers compare every 300 ms, and warn of a difference at once. */
const COMPARISON_MS = 1_000

/** They give a majority 3 s to form, before one of them counts as diverged. */
const JUDGEMENT_MS = 4_000

/** The cause and the remedy that the message of each error names. */
const MESSAGES: Readonly<Record<string, readonly [cause: RegExp, remedy: RegExp]>> = {
  'replay-failed': [/fails to replay/, /old code/],
  'replay-differs': [/another state/, /old code/],
  'snapshot-unreadable': [/cannot restore the snapshot/, /Start the code that took/],
  'migration-changed': [/migration .* is not the one/, /undo the edit/],
  'unknown-version': [/knows versions up to/, /start it with code that has/],
}

const CHECKS: Record<Outcome, (deployment: Deployment) => Promise<void>> = {
  works,
  stops,
  warns: (deployment) => startsAlone(deployment, true),
  unnoticed: (deployment) => startsAlone(deployment, false),
  diverges,
}

export async function expectLaw(deployment: Deployment): Promise<void> {
  await deployment.livePast()
  expect(deployment.servers.warnings, 'the warnings before the deploy').toEqual([])
  await CHECKS[outcomeOf(deployment.cell)](deployment)
}

async function works(deployment: Deployment): Promise<void> {
  const { servers, callers, cell, after } = deployment
  if (cell.rollout === 'rollback') await goHalfwayAndBack(deployment)
  const order = await orderOf(deployment)
  for (const old of order) {
    const replica = await startNewCode(deployment, old)
    expectReady(replica)
    if (cell.edit.isRefusedEarly && old !== order.at(-1))
      await callers.expectRefusal(cell.edit.feature!, replica.node.id)
    if (replica.node.id !== old) await deployment.replace(old, replica.node.id)
    await deployment.pause()
    // Old and new code must compare a fingerprint, too.
    if (cell.rollout === 'same disks' && old === order[0]) await deployment.passFingerprints(1)
  }
  // The refusals end when the replicas next tell each other their commands.
  if (cell.edit.isRefusedEarly) await servers.time.pass(COMPARISON_MS)
  const useFeature = async () => {
    for (const id of deployment.ids) if (cell.edit.feature) await callers.use(cell.edit.feature, id)
  }
  await servers.finish((await servers.leader()).upgrade(), 'the upgrade')
  await useFeature()
  await expectHealth(deployment)
  for (const id of deployment.ids) {
    await deployment.snapshot(id)
    expectReady(await deployment.restart(id, after))
  }
  await useFeature()
  await expectHealth(deployment, 1)
}

async function goHalfwayAndBack(deployment: Deployment): Promise<void> {
  const half = (await orderOf(deployment)).slice(0, 2)
  for (const code of [deployment.after, deployment.before]) {
    for (const id of half) {
      expectReady(await deployment.restart(id, code))
      await deployment.pause()
    }
    await expectHealth(deployment, 1)
  }
}

async function stops(deployment: Deployment): Promise<void> {
  const { servers, cell } = deployment
  const { node, wasReady, error } = await startFirst(deployment)
  expect(wasReady, `${node.id} has been ready`).toBe(false)
  const { code, message } = error as RaftError
  expect(cell.edit.errors, message).toContain(code)
  for (const part of MESSAGES[code]!) expect(message).toMatch(part)
  await expectOthersToServe(deployment, node.id)
  expect(servers.warnings.splice(0).filter((it) => it.endsWith(' diverged'))).toEqual([])
  if (cell.rollout !== 'new disks' || !cell.edit.spoilsNewDisk)
    return expectWayBack(deployment, node.id)
  await deployment.drop(node.id)
  expectReady(await deployment.add('another', deployment.before))
  await expectHealth(deployment, 1, 'another')
}

/** A lone replica has nobody to ask. */
async function startsAlone(deployment: Deployment, warns: boolean): Promise<void> {
  expectReady(await startFirst(deployment))
  await deployment.servers.time.pass(COMPARISON_MS)
  const warnings = deployment.servers.warnings.splice(0)
  expect(warnings.length > 0, 'it warns').toBe(warns)
  for (const warning of warnings) expect(warning).toMatch(/^a (replay|restore)-differs$/)
  await expectWayBack(deployment, 'a')
}

/** The limit of the law: a start cannot show what a command writes, if it replays none. */
export async function diverges(deployment: Deployment): Promise<void> {
  const replica = await startFirst(deployment)
  expectReady(replica)
  const { id } = replica.node
  await expectOthersToServe(deployment, id)
  await deployment.servers.time.pass(JUDGEMENT_MS)
  const diverged = deployment.servers.warnings.filter((it) => it.endsWith(' diverged'))
  expect(diverged).toEqual([`${id} diverged`])
  await expectOthersToServe(deployment, id)
}

/** A rollback begins with the leader, and any other rollout ends with it. */
async function orderOf({ servers, cell, othersThan }: Deployment): Promise<string[]> {
  const { id } = await servers.leader()
  return cell.rollout === 'rollback' ? [id, ...othersThan(id)] : [...othersThan(id), id]
}

const startNewCode = (deployment: Deployment, old: string): Promise<Incarnation> =>
  deployment.cell.rollout === 'new disks'
    ? deployment.add(`new ${old}`, deployment.after)
    : deployment.restart(old, deployment.after)

const startFirst = async (deployment: Deployment): Promise<Incarnation> =>
  startNewCode(deployment, (await orderOf(deployment))[0]!)

async function expectOthersToServe(deployment: Deployment, id: string): Promise<void> {
  const others = deployment.othersThan(id)
  if (others.length > 0) await deployment.passFingerprints(1, others)
  for (const other of others) await deployment.callers.expectAnswers(other)
}

/** The old code starts on the same disk, without a repair. */
async function expectWayBack(deployment: Deployment, id: string): Promise<void> {
  expectReady(await deployment.restart(id, deployment.before))
  await expectHealth(deployment, 1, id)
}

/** `also` can name a learner. */
async function expectHealth(deployment: Deployment, fingerprints = 3, ...also: string[]) {
  const { servers, callers } = deployment
  const ids = [...new Set([...deployment.ids, ...also])]
  await deployment.passFingerprints(fingerprints)
  await servers.time.pass(COMPARISON_MS)
  expect(servers.warnings, servers.lastWarning).toEqual([])
  for (const id of ids) await callers.expectAnswers(id)
  const verification = await servers.finish((await servers.leader()).verify(), 'verify')
  expect(verification).toMatchObject({ isEqual: true, missing: [] })
}

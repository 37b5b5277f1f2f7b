import { NEVER, of, Subject, throwError } from 'rxjs'
import { expect, it, vi } from 'vitest'
import { NotLeader } from '../../lib/protocol/errors.ts'
import { propose } from '../../operators/propose.ts'
import { query } from '../../operators/query.ts'
import { FakeNode } from './fakes.ts'

// A program may have this package twice: once in its own folder, and once in that of a library which it uses.
vi.resetModules()
const copy = await import('../../lib/protocol/errors.ts')

it('a second copy of the package has error classes of its own', () => {
  expect(new copy.NotLeader(undefined)).not.toBeInstanceOf(NotLeader)
})

it('propose waits and tries again on a node of another copy of the package', () => {
  const node = new FakeNode()
  const results: string[] = []
  propose(node)(of('a')).subscribe((result) => results.push(result))
  node.fail(new copy.NotLeader(undefined))
  expect(node.submitted).toHaveLength(0)
  node.follow({ id: 'a', term: 1 })
  node.fail(new copy.Superseded(1))
  node.fail(new copy.Overloaded('too much'))
  expect(node.submitted).toHaveLength(0)
  node.makeRoom()
  node.apply()
  expect(results).toEqual(['A'])
})

it('query waits for drain$ on a node of another copy of the package', () => {
  const drain$ = new Subject<void>()
  const overloaded = new copy.Overloaded('too much')
  const answers = [throwError(() => overloaded), of('answer')]
  const heard: unknown[] = []
  query({ drain$, query: () => answers.shift() ?? NEVER })(of('question')).subscribe((answer) =>
    heard.push(answer),
  )
  expect(heard).toEqual([])
  drain$.next()
  expect(heard).toEqual(['answer'])
})

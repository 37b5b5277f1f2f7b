import type { StopTask } from '../../lib/types/node.ts'

const MAX_SOURCE = 60
const MAX_NAMED = 5

/** rxraft's own tasks have a `title`. A function without a name shows the beginning of its code. */
function titleOf(task: StopTask & { readonly title?: string }): string {
  if (task.title !== undefined) return task.title
  const text = task.name || String(task).replace(/\s+/g, ' ')
  return `the task \`${text.length > MAX_SOURCE ? `${text.slice(0, MAX_SOURCE)}…` : text}\` of onStop`
}

/** Names tasks in one line, also if each of a thousand sockets has one. */
export function titlesOf(tasks: readonly StopTask[]): string {
  const counts = new Map<string, number>()
  for (const title of tasks.map(titleOf)) counts.set(title, (counts.get(title) ?? 0) + 1)
  const named = [...counts]
    .slice(0, MAX_NAMED)
    .map(([title, count]) => (count === 1 ? title : `${title} (${count} times)`))
  return named.join(', ') + (counts.size > MAX_NAMED ? ` and ${counts.size - MAX_NAMED} more` : '')
}

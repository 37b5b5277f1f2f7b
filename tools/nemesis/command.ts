import { execFileSync } from 'node:child_process'

/** Runs a program. Throws an error with its output if it fails. */
export function run(program: string, args: readonly string[], input = ''): string {
  return execFileSync(program, args, { input, encoding: 'utf8', stdio: 'pipe', timeout: 20_000 })
}

/** Returns the first line of the error, or `undefined` if the attempt succeeds. */
export function whyNot(attempt: () => unknown): string | undefined {
  try {
    attempt()
    return undefined
  } catch (error) {
    const { code, stderr, path } = error as NodeJS.ErrnoException & { stderr?: string }
    if (code === 'ENOENT' && path !== undefined) return `${path} is missing`
    const output = stderr?.trim() || (error as Error).message
    return output.split('\n')[0]!
  }
}

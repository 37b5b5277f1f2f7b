// The options with which Node.js has started this process. V8 applies them to every thread.

/** A worker can have its own `execArgv` and `env`, which V8 ignores. */
export interface StartOptions {
  readonly commandLine: readonly string[]
  /** `NODE_OPTIONS` of the process, which the program may have changed since. */
  readonly variable: string | undefined
}

export function ownOptions(): StartOptions {
  const { execArgv = [], env } = globalThis.process
  return { commandLine: execArgv, variable: env?.['NODE_OPTIONS'] }
}

interface Report {
  readonly header: { readonly commandLine: readonly string[] }
  readonly environmentVariables?: Readonly<Record<string, string>>
}

let reported: StartOptions | undefined

/** Only the diagnostic report shows a worker the options of its process. It takes a few milliseconds. */
export const optionsOfProcess = (): StartOptions => (reported ??= fromReport())

function fromReport(): StartOptions {
  const { report } = globalThis.process as NodeJS.Process & { report: { excludeNetwork: boolean } }
  const { excludeNetwork } = report
  try {
    // Otherwise the report would look up the name of each socket's peer.
    report.excludeNetwork = true
    const { header, environmentVariables } = report.getReport() as Report
    return {
      commandLine: beforeScript(header.commandLine.slice(1)),
      variable: environmentVariables?.['NODE_OPTIONS'],
    }
  } catch {
    // Another runtime, or the permission model, may give no report.
    return ownOptions()
  } finally {
    report.excludeNetwork = excludeNetwork
  }
}

/** The arguments after the script are the program's own. A word after an option without `=` may be its value. */
function beforeScript(args: readonly string[]): readonly string[] {
  const script = args.findIndex(
    (it, i) => !it.startsWith('-') && !/^-[^=]+$/.test(args[i - 1] ?? ''),
  )
  return script < 0 ? args : args.slice(0, script)
}

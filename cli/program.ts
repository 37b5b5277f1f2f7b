import type { Command } from 'commander'
import { addTokenCommand } from '../kv/cli/serve/tokenCommand.ts'
import { addClientCommands } from '../kv/cli/keys/clientCommands.ts'
import { addClusterCommands } from './cluster/clusterCommands.ts'
import { addConfigCommand } from '../kv/cli/serve/configCommand.ts'
import { addConsumerCommands } from './cluster/consumerCommands.ts'
import { addDebugCommand } from './cluster/debugCommand.ts'
import { addCoordinationCommands } from './cluster/coordinationCommands.ts'
import { addDemoCommand } from '../kv/cli/serve/demoCommand.ts'
import { groupCommands } from './commandGroups.ts'
import { formatUsageError, reportError } from './reportError.ts'
import { addInspectCommand } from './directory/inspectCommand.ts'
import { EXIT_OK, type Io } from './io.ts'
import { addBackupCommands } from './cluster/backupCommands.ts'
import { addExportCommands } from '../kv/cli/keys/exportCommands.ts'
import { addLogCommand } from './directory/logCommand.ts'
import { addPromoteCommand } from './directory/promoteCommand.ts'
import { addRecoverCommand } from './directory/recoverCommand.ts'
import { addRestoreCommand } from './directory/restoreCommand.ts'
import { addServeCommand } from '../kv/cli/serve/serveCommand.ts'
import { addSealCommand } from './cluster/sealCommand.ts'
import { addStateCommands } from './cluster/stateCommands.ts'
import { addStatusCommand } from './cluster/statusCommand.ts'
import { addTopCommand } from './cluster/topCommand.ts'
import { addVerifyCommand } from './directory/verifyCommand.ts'
import { SpellingFirstCommand } from './spellingFirst.ts'
import { VERSION } from '../extensions/admin/version.ts'

/**
 * Runs one command line and resolves with its exit code: 0 for success, 1 for failure or nothing
 * found, 2 for wrong usage, 3 for a server that its cluster has removed. `file` is the path of this
 * program.
 */
export async function run(args: readonly string[], io: Io, file: string): Promise<number> {
  let code = EXIT_OK
  const exit = (status: number): void => {
    code = status
  }
  const program = createProgram(io, exit, file)
  try {
    await program.parseAsync(args, { from: 'user' })
    return code
  } catch (error) {
    return reportError(error, io)
  }
}

/** Declares all commands and their flags. The reference is generated from them. */
export function createProgram(io: Io, exit: (code: number) => void, file: string): Command {
  const program = new SpellingFirstCommand('rxraft')
    .description('Operate an application that uses rxraft, or run and use the key-value store')
    .version(VERSION, '-V, --version', 'print the version')
    .exitOverride()
    .configureOutput({
      writeOut: io.out,
      writeErr: io.err,
      outputError: (text, write) => write(formatUsageError(text)),
    })
    .showHelpAfterError('(use --help for all commands and options)')
  addStatusCommand(program, io, exit)
  addTopCommand(program, io)
  addDebugCommand(program, io)
  addClusterCommands(program, io, exit)
  addStateCommands(program, io, exit)
  addSealCommand(program, io)
  addCoordinationCommands(program, io)
  addConsumerCommands(program, io)
  addBackupCommands(program, io)
  addRestoreCommand(program, io)
  addInspectCommand(program, io, exit)
  addVerifyCommand(program, io, exit)
  addLogCommand(program, io)
  addRecoverCommand(program, io)
  addPromoteCommand(program, io)
  addServeCommand(program, io, exit)
  addDemoCommand(program, io, file)
  addConfigCommand(program, io)
  addTokenCommand(program, io)
  addClientCommands(program, io, exit)
  addExportCommands(program, io)
  groupCommands(program)
  return program
}

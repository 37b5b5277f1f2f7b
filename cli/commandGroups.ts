import type { Command } from 'commander'

/** The headings of `rxraft --help`, with their commands. */
const GROUPS: Readonly<Record<string, string>> = {
  'Monitor a running cluster:': 'status top leader debug',
  'Manage a running cluster:': 'members transfer snapshot compare repair upgrade seal',
  'Jobs, locks and consumers:': 'queues jobs schedules locks consumers',
  'Back up and restore:': 'backup restore',
  'Examine files on disk:': 'inspect verify log',
  'Disaster recovery, which can lose writes:': 'recover promote',
  'Run the key-value store:': 'serve demo config token',
  'Read and write the key-value store:': 'put get delete list watch export import',
}

/** Puts each command under its heading. The help lists both in the order in which the commands were added. */
export function groupCommands(program: Command): void {
  for (const [heading, names] of Object.entries(GROUPS)) {
    for (const command of program.commands)
      if (names.split(' ').includes(command.name())) command.helpGroup(heading)
  }
  program.commandsGroup('Help:').helpCommand(true)
}

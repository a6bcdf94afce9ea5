// Generates the text of docs/CLI.md from the `--help` output of all commands.
/** Where `npm run docs:cli` writes the page. */
export const CLI_PAGE = 'docs/CLI.md'

/** What `streambus … --help` prints for a command, `[]` for the program itself, on a stream that is no terminal. */
export type Help = (command: readonly string[]) => Promise<string>

const INTRODUCTION = `# Command line

Every command of \`streambus\` with its \`--help\`, written by \`npm run docs:cli\`. A test fails when it is stale.

In a clone the command is \`npx streambus\`, in the image \`docker exec streambus streambus\`. Most of it works with
Apache Kafka, too. \`cluster health\`, \`group lag\`, \`top\` and \`doctor\` also ask the admin port of StreamBus.
\`dump-log\`, \`verify-log\`, \`restore\`, and \`backup\` without \`--cluster\`, work on files.

| To choose | Use | Or the variable | Default |
|---|---|---|---|
| the broker | \`--bootstrap\` | \`STREAMBUS_BOOTSTRAP\` | 127.0.0.1:9092 |
| its admin port | \`--admin\`; \`none\` does without | \`STREAMBUS_ADMIN\` | the broker names it |

An address is \`HOST:PORT\`, \`HOST\` or \`:PORT\`, and may have \`NAME://\` in front. \`--bootstrap\` takes several,
separated by commas.

Results go to standard output, everything else to standard error. With \`--json\` results are JSON: an object, or one
per line where there may be many. Tables fit the width of a terminal, so long names are cut and some columns left out;
a pipe gets everything.
`

/** The whole page. */
export async function cliPage(help: Help): Promise<string> {
  const parts = [INTRODUCTION, `## streambus\n\n${block(await help([]))}`]
  for (const command of await leaves(help, [])) {
    parts.push(`## streambus ${command.join(' ')}\n\n${block(ownPart(await help(command)))}`)
  }
  return `${parts.join('\n')}`
}

/** Commands that have no commands of their own, in the order in which help has them. */
async function leaves(help: Help, command: readonly string[]): Promise<readonly (readonly string[])[]> {
  const names = commandsIn(await help(command))
  if (names.length === 0) return [command]
  const found: (readonly string[])[] = []
  for (const name of names) found.push(...(await leaves(help, [...command, name])))
  return found
}

/** A line of a command begins with two spaces; more of them go on with the line before. */
function commandsIn(text: string): readonly string[] {
  const [, list = ''] = /^Commands:\n((?: .*\n)+)/m.exec(text) ?? []
  const names = [...list.matchAll(/^ {2}([a-z][\w-]*)/gm)].map(([, name = '']) => name)
  return names.filter(name => name !== 'help')
}

/** Without what is the same for all. */
function ownPart(text: string): string {
  return text.replace(/^Global Options:\n(?: .*\n)+\n?/m, '')
}

function block(text: string): string {
  return `\`\`\`text\n${text.trim()}\n\`\`\`\n`
}

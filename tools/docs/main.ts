/** `npm run docs:metrics`, `docs:cli` and `docs:settings`: generate the reference pages from the code. */
import { execFileSync } from 'node:child_process'
import fs from 'node:fs'
import path from 'node:path'
import { CLI_PAGE, cliPage } from './cli-page.ts'
import { METRICS_PAGE, metricsPage } from './metrics-page.ts'
import { SETTINGS_PAGE, settingsPage } from './settings-page.ts'

const ROOT = path.join(import.meta.dirname, '../..')

/** Runs the CLI in a child process with piped output, so that line lengths do not depend on the terminal. */
async function help(command: readonly string[]): Promise<string> {
  const script = path.join(ROOT, 'packages/cli/bin/streambus.js')
  const { PATH } = process.env
  return execFileSync(process.execPath, [script, ...command, '--help'], { encoding: 'utf8', env: { PATH } })
}

const PAGES: Readonly<Record<string, readonly [file: string, text: () => Promise<string>]>> = {
  metrics: [METRICS_PAGE, async () => metricsPage()],
  cli: [CLI_PAGE, () => cliPage(help)],
  settings: [SETTINGS_PAGE, async () => settingsPage()]
}

const [name = 'metrics'] = process.argv.slice(2)
const page = PAGES[name]
if (page === undefined) throw new Error(`unknown page ${name}; expected one of ${Object.keys(PAGES).join(', ')}`)
const [file, text] = page
fs.mkdirSync(path.join(ROOT, path.dirname(file)), { recursive: true })
fs.writeFileSync(path.join(ROOT, file), await text())
process.stdout.write(`${file}\n`)

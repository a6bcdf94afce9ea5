// `npm run test:long NAME` and `npm run bench NAME`: runs a script of the catalog.
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { CATALOGS } from './script-catalog.ts'
import { select } from './script-selection.ts'

const [command = '', ...words] = process.argv.slice(2)
const catalog = CATALOGS[command]
if (catalog === undefined) throw new Error(`the first argument must be ${Object.keys(CATALOGS).join(' or ')}`)

const { text, isUsageError = false, run } = select(command, catalog, words)
if (isUsageError) {
  console.error(text)
  process.exit(2)
}
if (text !== undefined) console.log(text)
if (run !== undefined) {
  // Runs the script in this process, so that signals reach its cleanup handlers.
  const file = path.join(import.meta.dirname, '..', run.file)
  process.argv = [process.execPath, file, ...run.args]
  await import(pathToFileURL(file).href)
}

/**
 * `npm run dashboards` generates the provisioned dashboards. With `-- --import FOLDER` it writes them to FOLDER
 * instead, in the form that prompts for a data source on import.
 */
import fs from 'node:fs'
import path from 'node:path'
import { parseArgs } from 'node:util'
import { dashboardFiles, PROVISIONED } from './files.ts'
import { importedOf } from './imported.ts'

const { import: folder } = parseArgs({ options: { import: { type: 'string' } } }).values
const target = folder ?? PROVISIONED
fs.mkdirSync(target, { recursive: true })
for (const [name, text] of dashboardFiles(folder === undefined ? undefined : importedOf)) {
  const file = path.join(target, name)
  fs.writeFileSync(file, text)
  process.stdout.write(`${file}\n`)
}

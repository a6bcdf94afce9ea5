// Lists every dashboard file to generate, with its content.
import { fileURLToPath } from 'node:url'
import { boards } from './boards/index.ts'
import { dashboardOf } from './dashboard.ts'
import type { Dashboard } from './grafana/model.ts'
import { printJson } from './print.ts'

/** The folder of the committed files, which provider.yml points at. */
export const PROVISIONED = fileURLToPath(new URL('../provisioned', import.meta.url))

/** The JSON text of every dashboard by file name, after `form` has transformed it. */
export function dashboardFiles(form: (dashboard: Dashboard) => object = dashboard => dashboard): Map<string, string> {
  return new Map(boards.map(dashboardOf).map(dashboard => [`${dashboard.uid}.json`, `${printJson(form(dashboard))}\n`]))
}

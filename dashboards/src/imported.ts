// Prepares a dashboard for Grafana's import dialog, which mode the user for the data source.
import type { Dashboard, ImportedDashboard, Input, Panel, Row } from './grafana/model.ts'

const INPUTS: Readonly<Record<string, Input>> = {
  prometheus: {
    name: 'DS_PROMETHEUS',
    label: 'Prometheus',
    description: 'Prometheus that scrapes the brokers.',
    type: 'datasource',
    pluginId: 'prometheus',
    pluginName: 'Prometheus'
  },
  loki: {
    name: 'DS_LOKI',
    label: 'Loki',
    description: 'Loki that has the logs of the brokers.',
    type: 'datasource',
    pluginId: 'loki',
    pluginName: 'Loki'
  }
}

/**
 * The import dialog replaces `${DS_…}` with the selected data source. Provisioning does not, so provisioned files
 * cannot use this form.
 */
export function importedOf(dashboard: Dashboard): ImportedDashboard {
  const [source, ...variables] = dashboard.templating.list
  const input = typeof source?.query === 'string' ? INPUTS[source.query] : undefined
  if (source === undefined || input === undefined) throw new Error(`${dashboard.uid} begins with no data source`)
  const selected = `\${${input.name}}`
  const current = { selected: false, text: selected, value: selected }
  return {
    __inputs: [input],
    __requires: [
      { type: 'grafana', id: 'grafana', name: 'Grafana', version: '10.1.0' },
      { type: 'datasource', id: input.pluginId, name: input.pluginName, version: '1.0.0' },
      ...panelTypes(dashboard.panels).map(id => ({ type: 'panel', id, name: id, version: '' }))
    ],
    ...dashboard,
    templating: { list: [{ ...source, current }, ...variables] }
  }
}

function panelTypes(panels: readonly (Panel | Row)[]): string[] {
  const all = panels.flatMap(one => (one.type === 'row' ? one.panels : [one]))
  return [...new Set(all.map(({ type }) => type))].toSorted()
}

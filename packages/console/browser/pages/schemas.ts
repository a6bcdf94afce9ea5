// The subjects of the schema registry.
import type { VNode } from 'preact'
import type { SubjectList } from '../../src/schemas.ts'
import { usePolled } from '../broker.ts'
import { Filter, MatchCount, Pending } from '../components.ts'
import { TaskButton } from '../dialogs/dialog.ts'
import { FORMATS, registerSchema, setCompatibility } from '../dialogs/schema-tasks.ts'
import { formatInteger, formatTime } from '../format.ts'
import { html } from '../html.ts'
import { pageUrl, route } from '../route.ts'

const POLL_MS = 5_000

export function SchemasPage(): VNode {
  const find = route.value.query.get('find') ?? ''
  const { data, problem } = usePolled<SubjectList>(`subjects?find=${encodeURIComponent(find)}`, POLL_MS)
  return html`
    <div class="head">
      <h1>Schemas</h1>
      <${Filter} label="Find a subject" find=${find} />
      <div class="actions">
        <${TaskButton} label="Default compatibility" task=${() => setCompatibility(null)} />
        <${TaskButton} label="Register schema" kind="quiet main" task=${() => registerSchema(null)} />
      </div>
    </div>
    ${data === null ? html`<${Pending} problem=${problem} />` : html`<${Table} ...${data} />`}
    ${data === null ? null : html`<${MatchCount} shown=${data.subjects.length} found=${data.found} total=${data.total} />`}
  `
}

function Table({ subjects, total, problem }: SubjectList): VNode {
  if (problem !== undefined)
    return html`<p class="notice partial" role="alert">The schemas cannot be read: ${problem}</p>`
  if (subjects.length === 0) {
    const text = 'No schemas are registered. Serializers register theirs on first use.'
    return html`<p class="empty">${total === 0 ? text : 'No subjects match.'}</p>`
  }
  return html`<table>
    <thead>
      <tr>
        <th scope="col">Subject</th>
        <th scope="col">Format</th>
        <th scope="col" class="number">Versions</th>
        <th scope="col" class="number wide">Latest id</th>
        <th scope="col" class="wide">Compatibility</th>
        <th scope="col" class="number wide">Last registered</th>
      </tr>
    </thead>
    <tbody>
      ${subjects.map(({ name, type, versions, id, level, changedMs }) => {
        return html`<tr key=${name}>
          <th scope="row"><a href=${pageUrl('schemas', name)}>${name}</a></th>
          <td>${kindName(type)}</td>
          <td class="number strong">${formatInteger(versions)}</td>
          <td class="number wide">${id}</td>
          <td class="wide"><code>${level}</code></td>
          <td class="number wide">${formatTime(changedMs, Date.now())}</td>
        </tr>`
      })}
    </tbody>
  </table>`
}

export function kindName(type: string): string {
  return FORMATS.find(([name]) => name === type)?.[1] ?? type
}

/** Links to the subjects of a topic's keys and values. */
export function TopicSchemas({ topic }: { readonly topic: string }): VNode | null {
  const { data } = usePolled<SubjectList>(`subjects?topic=${encodeURIComponent(topic)}`, POLL_MS)
  if (data === null || data.subjects.length === 0) return null
  return html`<p>
    Schemas:${data.subjects.map(({ name }) => html` <a key=${name} href=${pageUrl('schemas', name)}>${name}</a>`)}
  </p>`
}

// The page of one schema registry subject: a diff of two versions, and their compatibility.

import type { VNode } from 'preact'
import type { SchemaVersionFacts, SubjectPage } from '../../src/schemas.ts'
import { usePolled } from '../broker.ts'
import { TaskButton } from '../dialogs/dialog.ts'
import { deleteSchema, registerSchema, setCompatibility } from '../dialogs/schema-tasks.ts'
import { counted, formatTime } from '../format.ts'
import { html } from '../html.ts'
import { pageUrl, route, updateQuery } from '../route.ts'
import { sideBySide } from '../side-by-side.ts'
import { kindName } from './schemas.ts'

const POLL_MS = 10_000

export function SchemaPage({ name }: { readonly name: string }): VNode {
  const query = new URLSearchParams({ name })
  for (const key of ['old', 'fresh']) {
    const version = route.value.query.get(key)
    if (version !== null) query.set(key, version)
  }
  const { data, problem } = usePolled<SubjectPage>(`subject?${query}`, POLL_MS)
  if (problem !== null) return html`<h1>${name}</h1><p>${problem.message} <a href="#/schemas">All schemas</a></p>`
  if (data === null) return html`<h1>${name}</h1><p class="soft">Loading…</p>`
  const { type, versions, level, topic, old, fresh, usedBy } = data
  const newVersion = () => registerSchema({ ...fresh, schema: linesOf(fresh).join('\n') })
  return html`
    <p class="trail"><a href="#/schemas">Schemas</a></p>
    <div class="head">
      <h1>${name}</h1>
      <span class="soft">${kindName(type)}, ${counted(versions, 'version')}, <code>${level}</code></span>
      <div class="actions">
        <${TaskButton} label="New version" task=${newVersion} />
        <${TaskButton} label="Compatibility" task=${() => setCompatibility(data)} />
        <${TaskButton} label="Delete" kind="quiet danger" task=${() => deleteSchema(data)} />
      </div>
    </div>
    ${topic === null ? null : html`<p>Topic: <a href=${pageUrl('topics', topic)}>${topic}</a></p>`}
    ${old === null ? null : html`<${Compatibility} page=${data} />`}
    <${SchemaDiff} page=${data} />
    <${Versions} title="References" versions=${fresh.references} />
    <${Versions} title="Referenced by" versions=${usedBy} />
  `
}

function Compatibility({ page: { old, fresh, backward, forward } }: { readonly page: SubjectPage }): VNode {
  const [newer, older] = (old?.version ?? 0) > fresh.version ? [old, fresh] : [fresh, old]
  const [newerReaderErrors, olderReaderErrors] = newer === fresh ? [backward, forward] : [forward, backward]
  return html`<ul class="findings">
    <${CompatibilityResult} reader=${newer?.version} writer=${older?.version} reasons=${newerReaderErrors} />
    <${CompatibilityResult} reader=${older?.version} writer=${newer?.version} reasons=${olderReaderErrors} />
  </ul>`
}

interface CompatibilityResultProps {
  readonly reader: number
  readonly writer: number
  readonly reasons: readonly string[]
}

function CompatibilityResult({ reader, writer, reasons }: CompatibilityResultProps): VNode {
  const canRead = reasons.length === 0
  return html`<li class=${canRead ? 'fine' : 'warning'}>
    <h3>Consumers with version ${reader} ${canRead ? 'can read' : 'may fail to read'} records of version ${writer}</h3>
    ${reasons.map(reason => html`<p key=${reason}>${reason}</p>`)}
  </li>`
}

function SchemaDiff({ page: { numbers, old, fresh } }: { readonly page: SubjectPage }): VNode {
  const rows = sideBySide(old === null ? [] : linesOf(old), linesOf(fresh))
  return html`<table class="versions">
    <thead>
      <tr>
        ${old === null ? null : html`<th scope="col"><${VersionSelect} side="old" version=${old} numbers=${numbers} /></th>`}
        <th scope="col"><${VersionSelect} side="fresh" version=${fresh} numbers=${numbers} /></th>
      </tr>
    </thead>
    <tbody>
      ${rows.map((row, index) => {
        const isSame = old === null || row.oldLine === row.newLine
        return html`<tr key=${index}>
          ${old === null ? null : html`<td class=${isSame || row.oldLine === null ? '' : 'gone'}>${row.oldLine}</td>`}
          <td class=${isSame || row.newLine === null ? '' : 'new'}>${row.newLine}</td>
        </tr>`
      })}
    </tbody>
  </table>`
}

interface VersionSelectProps {
  readonly side: 'old' | 'fresh'
  readonly version: SchemaVersionFacts
  readonly numbers: readonly number[]
}

function VersionSelect({ side, version: { version, id, timestampMs }, numbers }: VersionSelectProps): VNode {
  const onChange = (event: Event): void => updateQuery({ [side]: (event.currentTarget as HTMLSelectElement).value })
  const label = side === 'old' ? 'Version on the left' : 'Version on the right'
  return html`
    <select class="quiet" aria-label=${label} value=${version} onChange=${onChange}>
      ${numbers.map(number => html`<option key=${number} value=${number}>Version ${number}</option>`)}
    </select>
    ${' '}id ${id}, ${formatTime(timestampMs, Date.now())}
  `
}

function Versions({ title, versions }: VersionsProps): VNode | null {
  if (versions.length === 0) return null
  return html`<h2>${title}</h2>
    <ul class="timeline">
      ${versions.map(({ subject, version, name }) => {
        const url = `${pageUrl('schemas', subject)}?fresh=${version}`
        return html`<li key=${`${subject} ${version}`}>
          <a href=${url}>${subject}</a> version ${version}${name === undefined ? '' : `, as ${name}`}
        </li>`
      })}
    </ul>`
}

interface VersionsProps {
  readonly title: string
  readonly versions: readonly { readonly subject: string; readonly version: number; readonly name?: string }[]
}

/** Splits a schema into lines. Avro and JSON Schema are stored on one line, so they are pretty-printed first. */
function linesOf({ schema, schemaType }: SchemaVersionFacts): string[] {
  if (schemaType === 'PROTOBUF') return schema.trimEnd().split('\n')
  try {
    return JSON.stringify(JSON.parse(schema, keepDigits), null, 2).split('\n')
  } catch {
    return schema.split('\n')
  }
}

/** A JSON reviver that keeps 64-bit defaults from being rounded, if the browser provides the source text. */
function keepDigits(_key: string, value: unknown, context?: { readonly source?: string }): unknown {
  if (typeof value !== 'number' || context?.source === undefined) return value
  return (JSON as unknown as { rawJSON(text: string): unknown }).rawJSON(context.source)
}

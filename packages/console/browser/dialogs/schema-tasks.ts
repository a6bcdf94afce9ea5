// The dialogs that register and delete schemas, and set compatibility levels.
import type { ChangeOf, SchemaReference } from '@streambus/admin/changes'
import type { SchemaVersionFacts, SubjectPage } from '../../src/schemas.ts'
import { html } from '../html.ts'
import { pageUrl } from '../route.ts'
import { FormProblem, Input, Select, type Task } from './fields.ts'

export const FORMATS = [
  ['AVRO', 'Avro'],
  ['JSON', 'JSON Schema'],
  ['PROTOBUF', 'Protobuf']
] as const

const LEVELS = ['BACKWARD', 'BACKWARD_TRANSITIVE', 'FORWARD', 'FORWARD_TRANSITIVE', 'FULL', 'FULL_TRANSITIVE', 'NONE']

/** `base` is the version to start from, formatted for editing. If it is null, the form has a subject field. */
export function registerSchema(base: SchemaVersionFacts | null): Task {
  const references = base?.references.map(({ name, subject, version }) => `${name}=${subject}:${version}`).join('\n')
  return {
    title: base === null ? 'Register a schema' : `Register a new version of ${base.subject}`,
    action: 'Register',
    form: html`
      ${base === null ? html`<${Input} label="Subject" name="subject" required placeholder="orders-value" />` : null}
      <${Select} label="Format" name="type" options=${FORMATS} initial=${base?.schemaType} />
      <${Input} label="Schema" name="schema" rows="10" required isWide defaultValue=${base?.schema} />
      <${Input} label="References" name="references" rows="1" isWide defaultValue=${references}
        hint="One name=subject:version per line." />
    `,
    change: fields => ({
      kind: 'register-schema',
      subject: base?.subject ?? fields.text('subject'),
      schemaType: fields.text('type'),
      schema: fields.raw('schema').replaceAll('\r\n', '\n'),
      references: fields.pairs('references').map(referenceOf)
    }),
    nextUrl: change => pageUrl('schemas', (change as ChangeOf<'register-schema'>).subject)
  }
}

function referenceOf([name, target]: readonly [string, string]): SchemaReference {
  const [, subject, version] = /^(.+):([1-9]\d*)$/.exec(target) ?? []
  if (subject === undefined) throw new FormProblem(`The reference ${name} does not have the form name=subject:version.`)
  return { name, subject, version: Number(version) }
}

/** A null `page` sets the registry's default level. */
export function setCompatibility(page: SubjectPage | null): Task {
  const options = [...LEVELS.map(level => [level, level]), ...(page === null ? [] : [['', 'Use the default']])]
  return {
    title: page === null ? 'Default compatibility level' : `Compatibility level of ${page.name}`,
    action: 'Set level',
    form: html`<${Select}
      label="Level" name="level" options=${options} initial=${page?.level} isWide
      hint="BACKWARD: a new version can read the previous one's records. FORWARD: the reverse. FULL: both. TRANSITIVE: against all earlier versions."
    />`,
    change: fields => ({ kind: 'set-compatibility', subject: page?.name ?? null, level: fields.text('level') || null })
  }
}

export function deleteSchema({ name: subject, numbers, fresh }: SubjectPage): Task {
  const options = [...numbers.map(number => [String(number), `Version ${number}`]), ['', 'All versions']]
  return {
    title: `Delete from ${subject}`,
    action: 'Delete',
    isDestructive: true,
    form: html`<${Select} label="Version" name="version" options=${options} initial=${String(fresh.version)} />`,
    change: fields => ({ kind: 'delete-schema', subject, version: fields.number('version') }),
    nextUrl: change =>
      (change as ChangeOf<'delete-schema'>).version === null || numbers.length === 1
        ? pageUrl('schemas')
        : pageUrl('schemas', subject)
  }
}

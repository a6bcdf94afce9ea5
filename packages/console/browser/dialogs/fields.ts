// The description of an administrative task, the form controls of its dialog, and the parsing of their values.
import type { AdminChange } from '@streambus/admin/changes'
import type { VNode } from 'preact'
import { type Children, html } from '../html.ts'

export interface Task {
  readonly title: string
  /** The label of the button that applies the change. */
  readonly action: string
  readonly isDestructive?: boolean
  /** Without a form, the preview loads at once. */
  readonly form?: VNode
  /** Builds the change from the form's values. May throw FormProblem. */
  readonly change: (fields: Fields) => AdminChange
  /** Returns the password, which is sent with the apply request but not the preview. May throw FormProblem. */
  readonly password?: (fields: Fields) => string
  /** The URL of the page to open after the change is applied. */
  readonly nextUrl?: (change: AdminChange) => string
}

/** Input that cannot be parsed. The message is shown to the user. */
export class FormProblem extends Error {}

/** The current values of a form, by control name. */
export class Fields {
  readonly #data: FormData

  constructor(form: HTMLFormElement) {
    this.#data = new FormData(form)
  }

  /** Returns the untrimmed value, or '' if there is no such control. */
  raw(name: string): string {
    return this.all(name)[0] ?? ''
  }

  text(name: string): string {
    return this.raw(name).trim()
  }

  all(name: string): string[] {
    return this.#data.getAll(name).filter(value => typeof value === 'string')
  }

  /** The value of an `<input type="number">`, which the browser validates. Null if the input is empty. */
  number(name: string): number | null {
    const text = this.text(name)
    // The browser accepts 10.000 as the integer 10.
    if (/^[1-9]\d{0,2}\.000$/.test(text))
      throw new FormProblem(
        `${text} could mean ${Number(text)} or ${text.replace('.', '')}. Write it without a separator.`
      )
    return text === '' ? null : Number(text)
  }

  /** Splits the value at commas and whitespace. */
  words(name: string): string[] {
    return this.text(name).match(/[^\s,]+/g) ?? []
  }

  /** Parses one `name=value` per line. */
  pairs(name: string): [name: string, value: string][] {
    const lines = this.text(name).match(/\S.*/g) ?? []
    const pairs = lines.map((line): [string, string] => {
      const equalsIndex = line.indexOf('=')
      if (equalsIndex <= 0) throw new FormProblem(`"${line}" does not have the form name=value.`)
      return [line.slice(0, equalsIndex).trim(), line.slice(equalsIndex + 1).trim()]
    })
    const duplicate = pairs.find(([key], index) => pairs.findIndex(([other]) => other === key) !== index)
    if (duplicate !== undefined) throw new FormProblem(`${duplicate[0]} appears twice.`)
    return pairs
  }
}

interface FieldProps {
  readonly label: string
  readonly name: string
  readonly hint?: string
  /** Takes the whole width of the form. */
  readonly isWide?: boolean
  readonly children?: Children
}

/** The hint is outside the label, so that it is not part of the control's accessible name. */
function Field({ label, name, hint, isWide = false, children }: FieldProps): VNode {
  return html`<div class=${isWide ? 'field row' : 'field'}>
    <label for=${`field-${name}`}>${label}</label>
    ${children}
    ${hint === undefined ? null : html`<small id=${`hint-${name}`} class="soft">${hint}</small>`}
  </div>`
}

function attributesOf({ name, hint }: FieldProps): Readonly<Record<string, unknown>> {
  return { id: `field-${name}`, name, 'aria-describedby': hint === undefined ? undefined : `hint-${name}` }
}

/** Other properties become attributes of the input. With `rows` it is a text area. */
export function Input(props: FieldProps & Readonly<Record<string, unknown>>): VNode {
  const { label: _label, hint: _hint, isWide: _isWide, ...attributes } = props
  const tag = 'rows' in attributes ? 'textarea' : 'input'
  return html`<${Field} ...${props}>
    <${tag} autocomplete="off" spellcheck=${false} ...${attributes} ...${attributesOf(props)} />
  <//>`
}

interface SelectProps extends FieldProps {
  readonly options: readonly (readonly [value: string, label: string])[]
  readonly initial?: string
  readonly onChange?: (value: string) => void
}

export function Select(props: SelectProps): VNode {
  const { options, initial, onChange } = props
  const handleChange = (event: Event): void => onChange?.((event.currentTarget as HTMLSelectElement).value)
  return html`<${Field} ...${props}>
    <select ...${attributesOf(props)} onChange=${handleChange}>
      ${options.map(([value, label]) => html`<option value=${value} selected=${value === initial}>${label}</option>`)}
    </select>
  <//>`
}

// A .proto file as text, in the layout in which Confluent's registry stores it.
import {
  FIELD_NUMBER_MAX,
  type NumberRange,
  type OptionValue,
  type ProtoEnum,
  type ProtoExtend,
  type ProtoField,
  type ProtoFile,
  type ProtoMessage,
  type ProtoOneOf,
  type ProtoOption,
  type ProtoReserved,
  type ProtoService
} from './model.ts'

export function printProto(file: ProtoFile): string {
  const keyword = file.syntax !== null && /^\d/.test(file.syntax) ? 'edition' : 'syntax'
  const head = file.syntax === null ? '' : `${keyword} = "${file.syntax}";\n`
  const imports = [
    ...file.imports.filter(({ kind }) => kind !== 'public'),
    ...file.imports.filter(({ kind }) => kind === 'public')
  ]
  const sections = [
    imports.map(({ path, kind }) => `import ${kind === '' ? '' : `${kind} `}"${path}";\n`),
    file.options.map(optionStatement),
    [...file.messages.map(messageText), ...file.enums.map(enumText)],
    file.extends.map(extendText),
    file.services.map(serviceText)
  ]
  const body = sections.filter(section => section.length > 0).map(section => `\n${section.join('')}`)
  return `${head}${file.package === '' ? '' : `package ${file.package};\n`}${body.join('')}`
}

function messageText(message: ProtoMessage): string {
  const groups = message.fields.filter(({ group }) => group !== null)
  const sections = [
    message.reserved.map(reservedText),
    message.options.map(optionStatement),
    message.fields.filter(({ group }) => group === null).map(fieldText),
    message.oneOfs.map(oneOfText),
    groups.map(fieldText),
    message.extensions.map(
      ({ ranges, options }) => `extensions ${ranges.map(rangeText).join(', ')}${optionsSuffix(options)};\n`
    ),
    message.extends.map(extendText),
    [...message.messages.map(messageText), ...message.enums.map(enumText)]
  ]
  return block(`message ${message.name}`, sections)
}

/** Non-empty sections are separated by blank lines. */
function block(head: string, sections: readonly (readonly string[])[]): string {
  const sectionTexts = sections.filter(section => section.length > 0).map(section => `\n${indent(section.join(''))}`)
  return `${head} {${sectionTexts.join('')}}\n`
}

function indent(text: string): string {
  return text.replace(/^.*\n/gm, line => `  ${line}`)
}

function enumText({ name, reserved, options, values }: ProtoEnum): string {
  const valueLines = values.map(value => `${value.name} = ${value.number}${optionsSuffix(value.options)};\n`)
  return block(`enum ${name}`, [[...reserved.map(reservedText), ...options.map(optionStatement), ...valueLines]])
}

function oneOfText({ name, options, fields }: ProtoOneOf): string {
  return block(`oneof ${name}`, [options.map(optionStatement), fields.map(fieldText)])
}

function extendText({ extendee, fields }: ProtoExtend): string {
  return block(`extend ${extendee}`, [fields.map(fieldText)])
}

function serviceText({ name, options, methods }: ProtoService): string {
  const methodLines = methods.map(method => {
    const body = indent(method.options.map(optionStatement).join(''))
    return `rpc ${method.name} (${method.input}) returns (${method.output})${body === '' ? '' : ` {\n${body}}`};\n`
  })
  return block(`service ${name}`, [options.map(optionStatement), methodLines])
}

function fieldText({ name, number, label, type, group, entry, options }: ProtoField): string {
  if (entry !== undefined) return `repeated ${entry} ${name} = ${number}${optionsSuffix(options)};\n`
  const prefix = label === '' ? '' : `${label} `
  if (group !== null)
    return `${prefix}group ${messageText(group).replace(/^message (\w+)/, `$1 = ${number}${optionsSuffix(options)}`)}`
  return `${prefix}${type} ${name} = ${number}${optionsSuffix(options)};\n`
}

function reservedText({ values }: ProtoReserved): string {
  return `reserved ${values.map(value => (typeof value === 'string' ? `"${value}"` : rangeText(value))).join(', ')};\n`
}

function rangeText([first, last]: NumberRange): string {
  if (first === last) return String(first)
  return `${first} to ${last === FIELD_NUMBER_MAX ? 'max' : last}`
}

function optionStatement(option: ProtoOption): string {
  return `option ${optionText(option)};\n`
}

function optionsSuffix(options: readonly ProtoOption[]): string {
  const optionTexts = options.map(optionText)
  if (optionTexts.length === 0) return ''
  return optionTexts.length === 1 ? ` [${optionTexts[0] ?? ''}]` : ` [\n${lines(optionTexts)}]`
}

function optionText({ name, value }: ProtoOption): string {
  return `${name} = ${valueText(value)}`
}

function valueText(value: OptionValue): string {
  switch (value.kind) {
    case 'text':
      return `"${escapeString(value.text)}"`
    case 'word':
      return value.word
    case 'message':
      return `{\n${lines(value.entries.map(([name, fieldValue]) => `${name}: ${valueText(fieldValue)}`))}}`
    case 'list':
      return `[\n${lines(value.items.map(valueText))}]`
  }
}

function lines(items: readonly string[]): string {
  return items.length === 0 ? '' : indent(`${items.join(',\n')}\n`)
}

const ESCAPES: Readonly<Record<string, string>> = {
  '\x07': '\\a',
  '\b': '\\b',
  '\f': '\\f',
  '\n': '\\n',
  '\r': '\\r',
  '\t': '\\t',
  '\v': '\\v',
  '\\': '\\\\',
  "'": "\\'",
  '"': '\\"'
}

function escapeString(text: string): string {
  return Array.from(text, char => ESCAPES[char] ?? char).join('')
}

// The registry's errors, with the codes that clients of Confluent's REST API expect.

/** The first three digits of a code are the HTTP status. */
export class RegistryError extends Error {
  override readonly name = 'RegistryError'
  readonly code: number

  constructor(code: number, message: string) {
    super(message)
    this.code = code
  }

  get status(): number {
    return this.code < 1000 ? this.code : Math.floor(this.code / 100)
  }
}

export const errors = {
  subjectNotFound: (subject: string) => new RegistryError(40401, `subject '${subject}' not found`),
  versionNotFound: (version: number) => new RegistryError(40402, `version ${version} not found`),
  schemaNotFound: (id?: number | string) =>
    new RegistryError(40403, id === undefined ? 'schema not found in this subject' : `schema ${id} not found`),
  subjectSoftDeleted: (subject: string) => new RegistryError(40404, alreadyDeletedMessage(`subject '${subject}'`)),
  subjectNotSoftDeleted: (subject: string) => new RegistryError(40405, notSoftDeletedMessage(`subject '${subject}'`)),
  versionSoftDeleted: (subject: string, version: number) =>
    new RegistryError(40406, alreadyDeletedMessage(`version ${version} of '${subject}'`)),
  versionNotSoftDeleted: (subject: string, version: number) =>
    new RegistryError(40407, notSoftDeletedMessage(`version ${version} of '${subject}'`)),
  noConfig: (subject: string) => new RegistryError(40408, inheritedSettingMessage(subject, 'config')),
  noMode: (subject: string) => new RegistryError(40409, inheritedSettingMessage(subject, 'mode')),
  incompatible: (subject: string, problems: readonly string[]) =>
    new RegistryError(
      // Confluent's registry returns 40901 since 8.0.4, and 409 before. Clients match on 409 and on the words
      // "incompatible with an earlier schema".
      409,
      `this schema is incompatible with an earlier schema of '${subject}': [${problems.join(', ')}]`
    ),
  invalidSchema: (message: string) => new RegistryError(42201, message),
  invalidVersion: (version: string) =>
    new RegistryError(42202, `the version must be "latest" or a positive 32-bit integer, not '${version}'`),
  invalidLevel: () =>
    new RegistryError(
      42203,
      'compatibility must be NONE, BACKWARD, FORWARD or FULL, the last three also with _TRANSITIVE; compatibilityPolicy must be STRICT or LENIENT'
    ),
  invalidMode: () => new RegistryError(42204, 'mode must be READWRITE, READONLY, READONLY_OVERRIDE or IMPORT'),
  notPermitted: (message: string) => new RegistryError(42205, message),
  referenceExists: (subject: string, version: number) =>
    new RegistryError(
      42206,
      `version ${version} of '${subject}' is referenced by other schemas; its /referencedby route lists them`
    ),
  invalidSubject: (subject: string) => new RegistryError(42208, `'${subject}' is not a valid subject name`),
  tooLarge: (message: string) => new RegistryError(42209, message),
  invalidRules: (message: string) => new RegistryError(42210, message),
  contextNotEmpty: (context: string) => new RegistryError(42211, `context '${context}' still has subjects`),
  store: (message: string) => new RegistryError(50001, message)
}

function alreadyDeletedMessage(resource: string): string {
  return `${resource} is already soft-deleted; add ?permanent=true to hard-delete it`
}

function notSoftDeletedMessage(resource: string): string {
  return `${resource} is live; soft-delete it before you hard-delete it`
}

function inheritedSettingMessage(subject: string, setting: string): string {
  return `subject '${subject}' has no ${setting} of its own; ?defaultToGlobal=true returns the inherited one`
}

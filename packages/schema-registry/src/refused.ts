// What the registry refuses, with the error codes that clients of Confluent's REST API expect.

/** The first three digits of a code are the HTTP status. */
export class RegistryRefused extends Error {
  override readonly name = 'RegistryRefused'
  readonly code: number

  constructor(code: number, message: string) {
    super(message)
    this.code = code
  }

  get status(): number {
    return this.code < 1000 ? this.code : Math.floor(this.code / 100)
  }
}

export const refused = {
  subjectNotFound: (subject: string) => new RegistryRefused(40401, `subject '${subject}' not found`),
  versionNotFound: (version: number) => new RegistryRefused(40402, `version ${version} not found`),
  schemaNotFound: (id?: number | string) =>
    new RegistryRefused(40403, id === undefined ? 'schema not found in this subject' : `schema ${id} not found`),
  subjectSoftDeleted: (subject: string) => new RegistryRefused(40404, alreadyDeleted(`subject '${subject}'`)),
  subjectNotSoftDeleted: (subject: string) => new RegistryRefused(40405, stillLive(`subject '${subject}'`)),
  versionSoftDeleted: (subject: string, version: number) =>
    new RegistryRefused(40406, alreadyDeleted(`version ${version} of '${subject}'`)),
  versionNotSoftDeleted: (subject: string, version: number) =>
    new RegistryRefused(40407, stillLive(`version ${version} of '${subject}'`)),
  noConfig: (subject: string) => new RegistryRefused(40408, inherits(subject, 'config')),
  noMode: (subject: string) => new RegistryRefused(40409, inherits(subject, 'mode')),
  incompatible: (subject: string, problems: readonly string[]) =>
    new RegistryRefused(
      // Confluent's registry has said 40901 since 8.0.4, and 409 before: programs look for the latter.
      409,
      `this schema is incompatible with an earlier schema of '${subject}': [${problems.join(', ')}]`
    ),
  invalidSchema: (message: string) => new RegistryRefused(42201, message),
  invalidVersion: (version: string) =>
    new RegistryRefused(42202, `a version is "latest" or a positive 32-bit integer, not '${version}'`),
  invalidLevel: () =>
    new RegistryRefused(
      42203,
      'compatibility is NONE, BACKWARD, FORWARD or FULL, the last three also with _TRANSITIVE; compatibilityPolicy is STRICT or LENIENT'
    ),
  invalidMode: () => new RegistryRefused(42204, 'mode is READWRITE, READONLY, READONLY_OVERRIDE or IMPORT'),
  notPermitted: (message: string) => new RegistryRefused(42205, message),
  referenceExists: (subject: string, version: number) =>
    new RegistryRefused(
      42206,
      `other schemas refer to version ${version} of '${subject}'; its route /referencedby lists them`
    ),
  invalidSubject: (subject: string) => new RegistryRefused(42208, `'${subject}' cannot be the name of a subject`),
  tooLarge: (message: string) => new RegistryRefused(42209, message),
  invalidRules: (message: string) => new RegistryRefused(42210, message),
  contextNotEmpty: (context: string) => new RegistryRefused(42211, `context '${context}' still has subjects`),
  store: (message: string) => new RegistryRefused(50001, message)
}

function alreadyDeleted(what: string): string {
  return `${what} is soft-deleted already; ?permanent=true removes it`
}

function stillLive(what: string): string {
  return `${what} is live; a hard delete needs a soft delete first`
}

function inherits(subject: string, setting: string): string {
  return `subject '${subject}' has no ${setting} of its own; ?defaultToGlobal=true shows the one that applies`
}

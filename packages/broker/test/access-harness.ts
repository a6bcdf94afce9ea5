// Access by the rules in the metadata, for tests: User:ANONYMOUS may do everything.
import type { MetadataImage } from '../src/metadata/image.ts'
import type { Access } from '../src/security/access.ts'
import { Authorizer } from '../src/security/acl/authorizer.ts'
import { accessBy, type Judgement } from '../src/security/acl/session-access.ts'
import { ANONYMOUS, type Session } from '../src/security/session.ts'

export function accessWith(decided: (judgement: Judgement) => void = () => {}) {
  return ({ acls: rules }: MetadataImage): ((session: Session) => Access) =>
    accessBy(new Authorizer({ rules, superUsers: new Set([ANONYMOUS]), allowsUnruled: false }), { decided })
}

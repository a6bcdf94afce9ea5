/** The generated files and settings of a secured broker, for `streambus start --secure` and the testkit. */
export {
  ADMIN,
  certificateHosts,
  filesIn,
  hostsWithoutCertificate,
  makeFiles,
  newPassword,
  SECURE_DIRECTORY,
  type SecureFiles
} from './make-files.ts'
export {
  hostsOf,
  lackingSuperUsers,
  openListeners,
  passwordLogin,
  secureSettings,
  settingsFor,
  toldHosts
} from './secure-settings.ts'

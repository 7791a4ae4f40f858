// The module `url` for the bundled docker-modem. Node 24 warns about its legacy functions, except in code below node_modules.
const url = require('node:url');

const withoutWarning =
  (call) =>
  (...args) => {
    // With --no-deprecation, the property is read-only.
    if (process.noDeprecation) return call(...args);
    process.noDeprecation = true;
    try {
      return call(...args);
    } finally {
      process.noDeprecation = false;
    }
  };

module.exports = {
  URL: url.URL,
  format: url.format,
  parse: withoutWarning(url.parse),
  resolve: withoutWarning(url.resolve),
};

/** Settings of skep.service in the forms that systemd accepts, by path. A long test shows that systemd agrees with `EXPECTED`. */
export const SETTINGS: Readonly<Record<string, string>> = {
  '/etc/systemd/system/skep.service.d/10-proxy.conf': String.raw`[Unit]
Environment=T_WRONG_SECTION=1
[Service]
Environment="HTTPS_PROXY=http://ada:p%%40ss@127.0.0.1:3128" 'T_SPACE=a b' T_INNER="c d"
  Environment = T_FIRST=1 \
# a comment inside a continued line
    T_SECOND=%S/skep
#Environment=T_COMMENT=1
Environment="T_ESCAPES=a\tb\x41\"\\" T_GLOB=* T_UNSET=1 T_ORDER=10 T_FILE_WINS=unit not-a-name=1
EnvironmentFile=-/etc/skep/missing
EnvironmentFile=/etc/skep/more/*.env
UnsetEnvironment=T_UNSET
`,
  '/run/systemd/system/skep.service.d/10-proxy.conf': '[Service]\nEnvironment=T_SHADOWED=1\n',
  '/run/systemd/system/skep.service.d/20-later.conf': '[Service]\nEnvironment=T_ORDER=20',
  '/etc/skep/more/a.env': 'T_FILE_WINS=file\r\nT_CRLF=1\r\n',
  '/etc/skep/environment': String.raw`# T_COMMENT=1
; T_COMMENT=2
no_proxy=localhost
  T_PADDED = a b${'  '}
T_SINGLE='$HOME \n "x"'
T_DOUBLE="it's \"$(id)\" \n\$"
T_LINES="one
T_NOT_A_NAME=two"
T_CONTINUED=a\
b\ c # not a comment
T_MIXED="a" 'b'c"d"
T_EMPTY=
export T_EXPORTED=1
SKEP_STATE=/var/lib/skep/state`,
};

export const EXPECTED: Readonly<Record<string, string>> = {
  SKEP_SPECS: '/etc/skep/clusters',
  SKEP_STATUS: '/var/lib/skep/status',
  SKEP_STATE: '/var/lib/skep/state',
  HTTPS_PROXY: 'http://ada:p%40ss@127.0.0.1:3128',
  no_proxy: 'localhost',
  T_SPACE: 'a b',
  T_INNER: 'c d',
  T_FIRST: '1',
  T_SECOND: '/var/lib/skep',
  T_ESCAPES: 'a\tbA"\\',
  T_GLOB: '*',
  T_ORDER: '20',
  T_FILE_WINS: 'file',
  T_CRLF: '1',
  T_PADDED: 'a b',
  T_SINGLE: '$HOME \\n "x"',
  T_DOUBLE: 'it\'s "$(id)" \\n$',
  T_LINES: 'one\nT_NOT_A_NAME=two',
  T_CONTINUED: 'ab c # not a comment',
  T_MIXED: 'abc"d"',
  T_EMPTY: '',
};

# shellcheck shell=bash
# bash completion for skep. To load it, add this line to ~/.bashrc: eval "$(skep completion bash)"
# For an alias such as s=skep, also add: complete -o default -F _skep s

# Appends the words of a command line to "words", as the shell would pass them. Nothing in the line is executed.
# COMP_WORDS would keep the quotes, and split --node=w1 into three words. The last word is empty after a space.
_skep_split() {
  local line=$1 word='' raw='' quote='' char i
  for ((i = 0; i <= ${#line}; i++)); do
    char=${line:i:1}
    if [[ -z $char || (-z $quote && $char == [[:space:]]) ]]; then
      [[ $raw != \~ && $raw != \~/* ]] || word=$HOME${word:1}
      [[ -z $raw && -n $char ]] || words+=("$word")
      word='' raw=''
      continue
    fi
    raw+=$char
    if [[ $char == "$quote" ]]; then
      quote=''
    elif [[ -z $quote && $char == [\"\'] ]]; then
      quote=$char
    elif [[ $char == \\ && $quote != \' ]]; then
      i=$((i + 1))
      word+=${line:i:1}
    else
      word+=$char
    fi
  done
}

_skep() {
  local line=${COMP_LINE:0:COMP_POINT} value definition
  local -a words=()
  if definition=$(alias -- "$1" 2>/dev/null); then
    _skep_split "${definition#*=}"
    line=${words[0]}${line#*"$1"}
    words=()
  fi
  _skep_split "$line"
  COMPREPLY=()
  while IFS=$'\t' read -r value _; do
    # Without a reply, "complete -o default" offers file names.
    [[ $value != :files ]] || return 0
    # bash replaces only the text after the last equals sign.
    [[ $COMP_WORDBREAKS != *=* || $value != *=?* ]] || value=${value##*=}
    COMPREPLY+=("$value")
  done < <(_skep_candidates 2>/dev/null)
  # bash 3.2, which macOS has, lacks compopt.
  compopt +o default 2>/dev/null || true
  [[ ${#COMPREPLY[@]} != 1 || ${COMPREPLY[0]} != *= ]] || compopt -o nospace 2>/dev/null || true
}

# An alias may start with assignments, such as SKEP_SPECS=prod.
_skep_candidates() {
  local first=0
  while [[ ${words[first]} =~ ^[A-Za-z_][A-Za-z0-9_]*= ]]; do export "${words[first++]}"; done
  "${words[first]}" __complete "${words[@]:first+1}"
}

complete -o default -F _skep skep

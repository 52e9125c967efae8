extends: existence
message: "'%s' is home-made. Use the word of kubectl, Argo CD or GitHub: promote, roll back, restart, fix, require, route, previous, revision."
level: error
ignorecase: true
tokens:
  - lets? (?:it |them |\w+ )?through
  - letting (?:\w+ )?through
  - (?:is|was|are|were|been|be) let (?:through|out|go)
  - lets? (?:go|out) (?:of|what)
  - (?:go|goes|going|gone|went|turn|come|comes|came) back (?:to|from|by|leads|one|without|at|meanwhile)
  - (?:gone|goes|going|turned) back
  - mend(?:s|ed|ing)?
  - ma(?:ke|kes|de|king) (?:\w+ )?anew
  - demands?
  - what (?:serves|stands|runs|waits|leads|follows|comes|holds|ships|fails)
  - what (?:it|they|that|there) (?:is|are|was|were|holds?|says?|ha[sd]|tells?)
  - lead(?:s|ing)? (?:\w+ )?(?:to|nowhere|away|back|again|astray)
  - led (?:to|on|nowhere|away|back|astray)
  - somebody else(?:'s)?
  - nobody but
  - at rest
  - kept (?:from|beside)
  - whoever
  - illness|falls? sick
  - stands? (?:there|where|as)
  - on (?:offer|the wall)
  - called off
  - (?:nothing|nobody|none) but
  - (?:lets|fits|does) nothing
  - nobody (?:has|is|knows|looked)
  - (?:person|seat) more
  - than otherwise
  - for good
  - worked out
  - comes? and goes?
  - by (?:then|now)
  - with it
  - to be gone
  - of which one
  - last put back
  - what it did

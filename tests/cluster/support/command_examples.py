"""At least one example of every command, for tests that walk the command table. HELP subcommands need none.

In a command on keys, KEY is the key under test, OWN is another key of the same type, and NEW is a key that does not
exist. Hashes, sets, sorted sets and lists have an element "m". Add an example for each option that changes what a
command returns or where it stores its result."""

import shlex


def _split(text):
    return [shlex.split(example) for line in text.strip().splitlines() for example in line.split(";")]


ON_KEYS = _split("""
get KEY; set KEY v; set KEY v GET; set KEY v NX GET; set KEY v XX KEEPTTL GET; setnx KEY v; setex KEY 100 v
psetex KEY 100000 v; getset KEY v; getdel KEY; getex KEY; getex KEY PERSIST; strlen KEY; append KEY v
incr KEY; decr KEY; incrby KEY 0; decrby KEY 0; incrbyfloat KEY 0; setrange KEY 0 v; getrange KEY 0 -1; substr KEY 0 -1
mget OWN KEY; mset OWN v KEY v; msetnx NEW v KEY v; lcs KEY OWN; lcs OWN KEY IDX
msetex 2 OWN v KEY v EX 100; msetex 1 KEY v XX KEEPTTL
setbit KEY 44 1; getbit KEY 44; bitcount KEY; bitpos KEY 0 5; bitfield KEY GET i64 0; bitfield KEY SET i64 0 0
bitfield KEY INCRBY i64 0 0; bitfield_ro KEY GET i64 0; bitop OR NEW KEY; bitop XOR NEW OWN KEY; bitop NOT KEY OWN
del KEY; unlink KEY; exists KEY; touch KEY; type KEY; watch KEY; memory usage KEY
object encoding KEY; object freq KEY; object idletime KEY; object refcount KEY
rename KEY NEW; rename OWN KEY; renamenx KEY NEW; copy KEY NEW; copy OWN KEY REPLACE; move KEY 1; dump KEY
restore KEY 0 PAYLOAD REPLACE; restore-asking KEY 0 PAYLOAD REPLACE
ttl KEY; pttl KEY; expiretime KEY; pexpiretime KEY; persist KEY; expire KEY 100; pexpire KEY 100000
expireat KEY 99999999999; pexpireat KEY 99999999999000
sort KEY ALPHA; sort KEY ALPHA STORE NEW; sort KEY BY nosort GET # STORE NEW; sort OWN ALPHA STORE KEY
sort_ro KEY ALPHA; sort OWN ALPHA GET *; sort OWN ALPHA GET *->m STORE NEW
digest KEY; delex KEY; delex KEY IFNE v; delifeq KEY v; set KEY v IFNE v; zrank KEY m WITHSCORE; xread STREAMS KEY +
georadius KEY 0 0 9000 km STORE NEW; georadiusbymember OWN m 9 km STOREDIST KEY
gramme.get KEY; gramme.put KEY v; gramme.del KEY; gramme.hget KEY m; gramme.hset KEY m v; gramme.explain KEY
gramme.restore KEY v
eval SCRIPT 1 KEY; eval_ro SCRIPT 1 KEY; evalsha SHA 1 KEY; evalsha_ro SHA 1 KEY; fcall read 1 KEY; fcall_ro read 1 KEY
hset KEY m v; hmset KEY m v; hsetnx KEY m v; hdel KEY m; hget KEY m; hmget KEY m; hgetall KEY; hexists KEY m; hlen KEY
hstrlen KEY m; hkeys KEY; hvals KEY; hincrby KEY m 0; hincrbyfloat KEY m 0; hrandfield KEY 9 WITHVALUES; hscan KEY 0
hexpire KEY 100 FIELDS 1 m; hpexpire KEY 100000 FIELDS 1 m; hexpireat KEY 9999999999 FIELDS 1 m; httl KEY FIELDS 1 m
hpexpireat KEY 9999999999000 FIELDS 1 m; hpttl KEY FIELDS 1 m; hexpiretime KEY FIELDS 1 m; hpexpiretime KEY FIELDS 1 m
hpersist KEY FIELDS 1 m; hgetex KEY EX 100 FIELDS 1 m; hsetex KEY EX 100 FIELDS 1 m v; hgetdel KEY FIELDS 1 m
sadd KEY m; srem KEY m; sismember KEY m; smismember KEY m; scard KEY; smembers KEY; spop KEY 9; srandmember KEY 9
sscan KEY 0; smove KEY NEW m; smove OWN KEY m; sinter OWN KEY; sintercard 2 OWN KEY; sunion OWN KEY; sdiff OWN KEY
sinterstore NEW OWN KEY; sunionstore NEW OWN KEY; sdiffstore NEW OWN KEY; sunionstore KEY KEY; sunionstore KEY OWN
zadd KEY 1 m; zadd KEY INCR 0 m; zadd KEY XX CH INCR 0 m; zincrby KEY 0 m; zrem KEY m; zcard KEY; zscore KEY m
zmscore KEY m; zpopmin KEY; zpopmax KEY; zrandmember KEY 9; zscan KEY 0; zrank KEY m; zrevrank KEY m
zrange KEY 0 -1; zrevrange KEY 0 -1; zrangebyscore KEY -inf +inf; zrevrangebyscore KEY +inf -inf
zrangebylex KEY - +; zrevrangebylex KEY + -; zcount KEY 0 5000; zlexcount KEY - +; zrangestore NEW KEY 0 -1
zremrangebyrank KEY 0 0; zremrangebyscore KEY -inf +inf; zremrangebylex KEY - +
zunion 2 OWN KEY; zinter 2 OWN KEY; zdiff 2 OWN KEY; zintercard 2 OWN KEY; zunionstore NEW 2 OWN KEY
zinterstore NEW 2 OWN KEY; zdiffstore NEW 2 OWN KEY; zunionstore KEY 1 OWN
bzpopmin NEW KEY 0.01; bzpopmax NEW KEY 0.01; zmpop 2 NEW KEY MIN; bzmpop 0.01 2 NEW KEY MIN
lpush KEY v; rpush KEY v; lpushx KEY v; rpushx KEY v; lpop KEY; rpop KEY; llen KEY; lindex KEY 0; lrange KEY 0 -1
linsert KEY BEFORE m v; lset KEY 0 v; lrem KEY 0 m; ltrim KEY 0 0; lpos KEY m
blpop NEW KEY 0.01; brpop NEW KEY 0.01; lmpop 2 NEW KEY LEFT; blmpop 0.01 2 NEW KEY LEFT
lmove KEY NEW LEFT LEFT; lmove OWN KEY LEFT LEFT; blmove KEY NEW LEFT LEFT 0.01; rpoplpush KEY NEW
brpoplpush KEY NEW 0.01
xadd KEY 2-1 m v; xlen KEY; xrange KEY - +; xrevrange KEY + -; xtrim KEY MAXLEN 0; xdel KEY 1-1
xread STREAMS OWN KEY 0 0; xread COUNT 1 BLOCK 10 STREAMS KEY 0
xgroup create KEY h 0; xgroup setid KEY g 0; xgroup createconsumer KEY g c; xreadgroup GROUP g c STREAMS KEY >
xreadgroup GROUP streams streams STREAMS OWN KEY > >; xpending KEY g; xclaim KEY g c 0 1-1; xautoclaim KEY g c 0 0
xack KEY g 1-1; xinfo stream KEY; xinfo groups KEY; xinfo consumers KEY g; xsetid KEY 9-9
xackdel KEY g ACKED IDS 1 1-1; xdelex KEY DELREF IDS 1 1-1
xgroup delconsumer KEY g c; xgroup destroy KEY g
geoadd KEY 1 1 m; geopos KEY m; geodist KEY m n; geohash KEY m; geosearch KEY FROMMEMBER m BYRADIUS 9 km WITHCOORD
geosearchstore NEW KEY FROMMEMBER m BYRADIUS 9 km; georadius KEY 0 0 9000 km WITHCOORD; georadius_ro KEY 0 0 9000 km
georadiusbymember KEY m 9 km WITHCOORD; georadiusbymember_ro KEY m 9 km WITHCOORD
pfadd KEY m; pfcount OWN KEY; pfmerge NEW KEY; pfmerge KEY OWN
""")

WITHOUT_KEYS = _split("""
ping; echo v; quit; reset; hello 3; auth nobody v; select 1; readonly; readwrite; asking; time; wait 0 1; info all
multi; exec; discard; unwatch; scan 0; keys *; randomkey; dbsize; flushall; flushdb; monitor
client id; client setname v; client getname; client setinfo lib-name v; client list; client kill id 999999
client capa redirect
client pause 0; client unpause; client reply on; client info; client no-evict off; client no-touch off
client tracking off; client trackinginfo; client getredir; client caching yes; client unblock 999999
subscribe c; unsubscribe; psubscribe *; punsubscribe; ssubscribe c; sunsubscribe; publish c v; spublish c v
pubsub channels; pubsub numpat; pubsub numsub c; pubsub shardchannels; pubsub shardnumsub c
config get *; config set slowlog-max-len 128; config resetstat; config rewrite
slowlog get -1; slowlog len; slowlog reset; debug sleep 0; module list; hotkeys get; hotkeys reset; gramme.load
latency histogram; latency history command; latency latest; latency reset
command; command count; command docs get; command info get; command list; command getkeys get KEY
command getkeysandflags get KEY
role; sentinel get-master-addr-by-name m; sentinel master m; sentinel masters; sentinel replicas m; sentinel slaves m
sentinel sentinels m; sentinel myid; sentinel ckquorum m
waitaof 0 0 1; memory stats; cluster myshardid; cluster countkeysinslot 0; cluster getkeysinslot 0 1
cluster info; cluster slots; cluster shards; cluster nodes; cluster myid; cluster keyslot KEY
function flush; function list; function stats; function kill; function delete f; function load f; function dump
function restore f; script flush; script exists SHA; script kill; script load SCRIPT; script debug no
acl whoami; acl users; acl list; acl getuser default; acl setuser other; acl deluser other; acl log; acl cat
acl genpass; acl dryrun default get KEY; acl load; acl save
gramme.backup /nonexistent/backup; gramme.keyspaces; gramme.keyspace set other: durability none
gramme.keyspace del other:; gramme.members; gramme.members log 0; gramme.members change none
gramme.members stage none; gramme.members unstage all; gramme.members commit; gramme.members seek 1 2 3 4 5 6 7
gramme.members acknowledge-loss; gramme.members finish-upgrade; gramme.snapshot none
gramme.accesskey create nobody; gramme.accesskey list; gramme.accesskey delete none
gramme.dynamodb ListTables {}
""")

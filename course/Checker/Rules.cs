namespace MiniMilvus.Course.Checking;

/// <param name="Rule">A key of <see cref="Rules.Texts"/>.</param>
internal sealed record Failure(string Rule, string Explanation);

internal static class Rules
{
    public const string Cost = "cost";
    public const string Availability = "availability";
    public const string Nearest = "nearest";
    public const string Distances = "distances";
    public const string Recall = "recall";
    public const string Graph = "graph";
    public const string Background = "background";
    public const string Rebuild = "rebuild";
    public const string Index = "index";
    public const string Compaction = "compaction";
    public const string Cut = "cut";
    public const string CatchUp = "catch-up";
    public const string Lease = "lease";
    public const string Load = "load";
    public const string Price = "price";
    public const string Policy = "policy";
    public const string Contract = "contract";
    public const string Exception = "exception";
    public const string OwnWork = "own-work";
    public const string Loop = "loop";
    public const string Determinism = "determinism";

    /// <summary>The codes are those of the engine's docs/invariants.md. The words are rules of the course only.</summary>
    public static readonly IReadOnlyDictionary<string, string> Texts = new Dictionary<string, string>
    {
        ["W1"] = "an acknowledged write survives",
        ["W2"] = "writes are acknowledged in order, without gaps",
        ["W3"] = "only the newest owner writes",
        ["W4"] = "the end of a segment is decided once",
        ["W5"] = "a fence finds every acknowledged write",
        ["W6"] = "a recovered write is on a majority of the stores",
        ["W9"] = "the epoch only increases",
        ["W13"] = "nothing hangs",
        ["W14"] = "a retry is recognized as the same write",
        ["W16"] = "recovery cuts a torn tail, reports damage, and serves only durable data",
        ["T1"] = "a tick promises that everything below it is settled",
        ["T2"] = "no message follows a tick that covers it",
        ["T4"] = "a reader sees every message once, in order",
        ["T6"] = "timestamps increase in log order",
        ["S2"] = "each message is in exactly one file",
        ["S3"] = "upload, then commit, then truncate; and the log does get truncated",
        ["S4"] = "a checkpoint never passes a message that is not in a file",
        ["S6"] = "a delete removes the older rows of its key, from its timestamp on",
        ["S7"] = "a checkpoint never passes a delete that is not in a file",
        ["S8"] = "no compaction or other commit loses a delete",
        ["Q1"] = "a search sees every write up to its timestamp, and none after it",
        ["Q2"] = "a search sees each row once, growing or sealed",
        ["Q3"] = "a sealed segment has all its deletes",
        ["Q6"] = "a search finishes even if nobody writes",
        ["Q7"] = "no compaction or other commit loses a row",
        ["Q8"] = "flushed rows leave the growing segment",
        ["F3"] = "a file stays for as long as it is needed",
        ["F4"] = "a file that is not needed gets deleted",
        [Cost] = "an append is as cheap as this chapter allows",
        [Availability] = "a fault that can be masked does not fail a request",
        [Nearest] = "a search returns the nearest rows first, up to its limit",
        [Distances] = "a search or an insert looks at a small part of the rows",
        [Recall] = "a search finds nearly all of the nearest rows",
        [Graph] = "the graph is well formed",
        [Background] = "the graph is built behind the log, in short slices, until it has caught up",
        [Rebuild] = "a graph that exists is not built again",
        [Index] = "a sealed segment gets the graph of its rows, and searches use it",
        [Compaction] = "deleted rows and small sealed segments do not pile up",
        [Cut] = "a search sees all shards as of one timestamp",
        [CatchUp] = "a replica catches up from the files and the log",
        [Lease] = "a reader holds the log back while it has a lease, and no longer",
        [Load] = "replicas share the searches, and get no needless requests",
        [Price] = "requests stay within their budgets of money and time",
        [Policy] = "blocks and requests stay within the limits of the flush policy",
        [Contract] = "each part is called as its contract requires",
        [Exception] = "your code throws only when it should",
        [OwnWork] = "your code uses neither the solution nor the checker's internals",
        [Loop] = "your code returns or awaits",
        [Determinism] = "your code uses only the simulated clock, disk and thread",
    };
}

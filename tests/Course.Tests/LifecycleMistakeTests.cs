using MiniMilvus.Course.Checking;

namespace MiniMilvus.Course.Tests;

/// <summary>Plausible mistakes in chapter 11, as edits of its solution.</summary>
public sealed class LifecycleMistakeTests
{
    private const string Trim = "_buffer.RemoveAll(change => change.Timestamp <= checkpoint);", Truncate = "await truncateLog(checkpoint);";
    private const string List = "var listed = await storage.ListAsync();";
    private const string Pending = "var pending = _uploads.SelectMany(files => files).ToList();";
    private const string Committed = "var committed = (await storage.ReadManifestAsync()).Files;";
    private const string Kept = "all.Count > SegmentsMax ? healthy.Take(SegmentsMax - 1) : healthy";
    private const string Commit = "while (!await storage.TryCommitAsync(await change(await storage.ReadManifestAsync())))";
    private const string Download = "_downloads = [.. await Task.WhenAll(manifest.Segments.Select(DownloadAsync))];";
    private const string Later = "var later = _recent.FindAll(change => change.Operation == Operation.Delete);";
    private const string PutRows = "await storage.PutRowsAsync(file, rows);", PutIndex = "await storage.PutIndexAsync(file, graph);";
    private const string Plan = "var inputs = await PlanAsync(await storage.ReadManifestAsync());";
    private const string PlanOld = "var old = await storage.ReadManifestAsync(); var inputs = await PlanAsync(old);";
    private const string Search = "segment.Search(query, limit, at)", Job = "await job(uploads);";
    private const string Log = "TruncateLog truncateLog", LogAndClock = Log + ", IClock clock";
    private const string GetIndex = "await storage.GetIndexAsync(entry.IndexFile)";

    private static readonly (string Mistake, string Rule, string[] Edits)[] s_mistakes =
    [
        ("seals again after a lost commit reply", "S2", [Trim, "", Truncate, Trim + Truncate]),
        ("merges without sorting", "T4", [".OrderBy(row => row.Timestamp)", ""]),
        ("keeps the inputs", "S2", ["current.Segments.Except(replaced)", "current.Segments"]),
        ("restores a compacted entry with its index", "S2", ["IndexFile = index } : now)", "IndexFile = index } : now)"
            + ".AddRange(current.Files.Contains(segment.RowFile) ? [] : [segment with { IndexFile = index }])"]),
        ("runs one job at a time", "S3", ["var uploads = new List<string>();",
            "while (_uploads.Count > 0) await clock.DelayAsync(10); var uploads = new List<string>();", Log, LogAndClock]),
        ("indexes before it seals", "S3", ["uploads), null, [])", "uploads), await BuildIndexAsync(rows, uploads), [])"]),
        ("never truncates", "S3", [Truncate, ""]),
        ("truncates first", "S3", ["var deletes = _buffer", Truncate + "var deletes = _buffer"]),
        ("does not truncate after a lost commit reply", "S3", [Trim, Trim + "if (_buffer.Count == 0) return;"]),
        ("ignores a failed row upload", "S3", [PutRows, Ignoring(PutRows)]),
        ("ignores a failed index upload", "S3", [PutIndex, Ignoring(PutIndex)]),
        ("gives up silently after ten uploads", "S3", [PutIndex, "for (var i = 0; i < 10; i++)" + Ignoring(PutIndex + "break;")]),
        ("waits only a minute for an upload", "S3",
            [PutIndex, "await await Task.WhenAny(storage.PutIndexAsync(file, graph), clock.DelayAsync(60_000));", Log, LogAndClock]),
        ("ignores a rejected commit", "S3", [Commit, Commit.Replace("while", "if")]),
        ("takes the checkpoint after the upload", "S4", ["Checkpoint = checkpoint", "Checkpoint = _buffer[^1].Timestamp"]),
        ("commits the manifest that it planned with", "S4", [Plan, PlanOld,
            "var replaced =", "current = old with { Version = current.Version }; var replaced ="]),
        ("lets a delete remove a later row", "S4", [" && delete.Timestamp > row.Timestamp", ""]),
        ("seals no deletes of older rows", "S7", ["AddDeletesAsync(segment, deletes)", "AddDeletesAsync(segment, [])"]),
        ("knows only the rows that it has sealed since its start", "S7",
            ["var known =", "if (!_rowCache.ContainsKey(segment.RowFile)) return segment; var known ="]),
        ("loses a delete during a compaction", "S8", ["replaced.SelectMany(input => input.Deletes)", "[]"]),
        ("loses a delete during an index build", "S8", ["? now with", "? segment with"]),
        ("replaces the earlier deletes", "S8", ["segment.Deletes.Concat(deletes)", "deletes"]),
        ("drops what was sealed during a compaction", "Q7", [Plan, PlanOld,
            "Except(replaced)", "Except(replaced).Where(s => old.Files.Contains(s.RowFile))"]),
        ("takes an unreadable input for empty", "Q7", ["var stored = await RowsAsync(segment);",
            "IReadOnlyList<Change> stored = [];" + Ignoring("stored = await RowsAsync(segment);"),
                "input.Live.Count * 2 >=", "input.Stored > 0 && input.Live.Count * 2 >="]),
        ("keeps one row of each key", "Q7",
            [".OrderBy(row => row.Timestamp)", ".OrderBy(row => row.Timestamp).DistinctBy(row => row.Key)"]),
        ("reads the manifest before the running jobs", "F3", [Pending, "", Committed, Committed + Pending]),
        ("looks at the running jobs before it lists", "F3", [Pending, "", List, Pending + List]),
        ("reads the manifest before it lists", "F3", [Committed, "", List, Committed + List]),
        ("collects uploads in progress", "F3", [".Except(pending)", ""]),
        ("relies on a grace period", "F3", [".Except(pending)", "", Pending, "await clock.DelayAsync(5000);", Log, LogAndClock]),
        ("protects a file only after its upload", "F3", ["uploads.Add(file);\n        " + PutRows, PutRows + "uploads.Add(file);"]),
        ("deletes its uploads after a timeout", "F3",
            [Job, $"try {{ {Job} }} catch (IOException) {{ foreach (var f in uploads) await storage.DeleteAsync(f); throw; }}"]),
        ("deletes the inputs before the commit", "F3", ["var replaced =", "await storage.DeleteAsync(inputs[0].RowFile); var replaced ="]),
        ("reuses names after a restart", "F3", ["storage.NewFileName(\"rows\")", "$\"rows-{++_n}\"", "private const", "int _n; const"]),
        ("names an index after its rows", "F3",
            ["storage.NewFileName(\"index\")", "uploads.Count > 0 ? storage.NewFileName(\"index\") : $\"index-of-t{rows[0].Timestamp}\""]),
        ("protects the files of a failed job forever", "F4", ["_uploads.Remove(uploads);", "", Job, Job + "_uploads.Remove(uploads);"]),
        ("never collects", "F4", ["await storage.DeleteAsync(file);", ""]),
        ("collects only what it remembers", "F4",
            [List, "var listed = _ended.ToList();", "private const", "List<string> _ended = []; const",
                "_uploads.Remove(uploads);", "_uploads.Remove(uploads); _ended.AddRange(uploads);"]),
        ("never compacts", "compaction", [Kept, "all"]),
        ("never merges small files", "compaction", [Kept, "healthy"]),
        ("merges only two files", "compaction", ["Take(SegmentsMax - 1)", "SkipLast(2)"]),
        ("leaves an empty output", "compaction", ["rows.Count == 0 ? null", "false ? null"]),
        ("lists every delete everywhere", "compaction", [".OfType<Change>().Distinct()", ".OfType<Change>().Union(known)"]),
        ("always compacts", "rebuild", [Kept, "[]"]),
        ("merges everything when there are too many", "rebuild", ["Take(SegmentsMax - 1)", "Take(0)"]),
        ("merges the largest", "rebuild", ["OrderByDescending", "OrderBy"]),
        ("rewrites a file for one delete", "rebuild", ["Count * 2 >=", "Count >="]),
        ("indexes everything again", "rebuild", [".Where(segment => segment.IndexFile is null)", ""]),
        ("starts over after a conflict", "rebuild", [Plan, "again:" + PlanOld,
            "uploads), []);", "uploads), []); if ((await storage.ReadManifestAsync()).Version != old.Version) goto again;"]),
        ("builds graphs at the handoff", "rebuild",
            [GetIndex, "new Graph()", "return segment;", "while (segment.IndexSome()); return segment;"]),
        ("builds sealed graphs in the background", "rebuild", ["_growing.IndexSome()", "_sealed.Append(_growing).Any(s => s.IndexSome())"]),
        ("downloads everything at each handoff", "rebuild", [Download, "_downloads = [];" + Download]),
        ("discards the growing segment at each handoff", "rebuild", ["manifest.Checkpoint > _checkpoint", "true"]),
        ("scans instead of loading the index", "index", [GetIndex, "new Graph()"]),
        ("never indexes", "index", ["segment => segment.IndexFile is null", "_ => false"]),
        ("uploads a partial graph", "index", ["while (graph.Count < rows.Count)", ""]),
        ("indexes only the live rows", "index",
            ["(await RowsAsync(segment), uploads)", "(Live(await RowsAsync(segment), segment.Deletes), uploads)"]),
        ("commits an output without an index", "index", ["await BuildIndexAsync(rows, uploads), []", "null, []"]),
        ("misses an index that arrives later", "index", ["old?.Entry.IndexFile == entry.IndexFile", "old is not null"]),
        ("asks each graph for all of its rows", "index", [Search, "segment.Search(query, 1000, at)"]),
        ("trades recall for distances", "index", [Search, "segment.Search(query, limit is > 5 and < 50 ? 5 : limit, at)"]),
        ("never indexes the growing segment", "index", ["_growing.IndexSome()", "false"]),
        ("drops the old rows before the download", "Q2", [Download, "_sealed = [];" + Download]),
        ("applies the log below the checkpoint", "Q2", ["return; // The manifest", "//"]),
        ("skips a file that has gone", "Q2", [Download, "var got = new List<Download>(); foreach (var s in manifest.Segments)"
            + "try { got.Add(await DownloadAsync(s)); } catch (FileNotFoundException) { /* the mistake */ } _downloads = got;"]),
        ("misses a delete during the download", "Q3", [Later, "", Download, Later + Download]),
        ("loads no deletes", "Q3", [".. files.Entry.Deletes, ", ""]),
        ("deletes only from the growing segment", "Q3", ["_sealed.ForEach(segment => segment.Apply(change));", ""]),
        ("ignores the timestamp of a search", "Q1", [Search, "segment.Search(query, limit, long.MaxValue - 1)"]),
        ("hands off only at the start", "Q8", [Download, "if (_checkpoint > 0 || _recent.Count > 0) return;" + Download]),
        ("does not merge the hits", "nearest", [".OrderBy(hit => hit.Distance)", ""]),
        ("applies deletes out of order", "T4", ["changes.OrderBy(change => change.Timestamp)", "changes"]),
        ("waits for a file that has gone", "W13", [Download, "while (true)" + Ignoring(Download + "break;")]),
        ("fails on a rejected commit", "availability", ["// Another job", "throw new IOException(); //"]),
    ];

    public static TheoryData<string> Mistakes => [.. s_mistakes.Select(m => m.Mistake)];

    [Theory]
    [InlineData("seals again after a lost commit reply")]
    [InlineData("loses a delete during a compaction")]
    [InlineData("reads the manifest before the running jobs")]
    [InlineData("never collects")]
    [InlineData("never compacts")]
    [InlineData("always compacts")]
    [InlineData("builds graphs at the handoff")]
    [InlineData("scans instead of loading the index")]
    public void Central_mistake_is_caught(string mistake)
    {
        var (_, rule, edits) = s_mistakes.Single(m => m.Mistake == mistake);
        var failures = Runs.Failures(11, Learner.Compile(Learner.Edit(11, edits)), Enumerable.Range(0, Chapter.Get(11).Seeds + 1));
        Assert.Equal(rule, failures.FirstOrDefault().Failure?.Rule);
    }

    [Theory(Explicit = true)]
    [MemberData(nameof(Mistakes))]
    public void Mistake_is_caught_with_its_rule_and_a_short_trace(string mistake)
    {
        var (_, rule, edits) = s_mistakes.Single(m => m.Mistake == mistake);
        var result = Learner.Check(11, Learner.Compile(Learner.Edit(11, edits)));
        Assert.True(result.Failure?.Rule == rule && result.Replay!.Steps.Count <= 80, $"expected {rule}, found {Learner.Describe(result)}");
    }

    /// <summary>In these seeds, each commit of the seal, the index build or the compaction is overtaken.</summary>
    [Fact]
    public void Job_that_gives_up_after_many_rejected_commits_is_caught()
    {
        var types = Learner.Compile(Learner.Edit(11, "while (!await storage.Try", "for (var i = 0; i++ < 15 && !await storage.Try",
            "ReadManifestAsync())))", "ReadManifestAsync()));)"));
        Assert.Equal(["S3", "index", "compaction"], Runs.Failures(11, types, [180, 190, 200]).Select(run => run.Failure.Rule));
    }

    /// <summary>Seeds 0 and 4 are the story and the workload, which have the budgets.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(4)]
    public void Budgets_hold_for_another_graph(int seed)
    {
        var other = typeof(OtherDesign.LazyQueryNode);
        var parts = new Parts([.. other.Assembly.GetTypes().Where(type => type.Namespace == other.Namespace && !type.IsNested)], _ => true);
        var options = new RunOptions(parts, new() { ThreadId = Environment.CurrentManagedThreadId }, IsStory: seed == 0, IsTraced: false);
        Assert.Null(Chapter.Get(11).Run(options, Chapter.Get(11).Schedule(seed)).Failure);
    }

    [Fact]
    public void Every_edit_still_applies_to_the_solution() => Assert.All(s_mistakes, m => Learner.Edit(11, m.Edits));

    private static string Ignoring(string statements) => $"try {{ {statements} }} catch (IOException) {{ /* the mistake */ }}";
}

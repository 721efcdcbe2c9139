namespace MiniMilvus.Course.Tests;

/// <summary>Plausible mistakes, each as an edit of the solution, and the rule that the checker must name.</summary>
public sealed class WrongSolutionTests
{
    private const string Sync = "await disk.SyncAsync(name);\n    }";
    private const string FenceCheck = "await disk.ExistsAsync($\"{segment}.fence\")";
    private const string SetFence = "await disk.AppendAsync($\"{segment}.fence\", []);";
    private const string Upload = "await files.PutAsync(file, sealedMessages);";
    private const string Commit = "await catalog.CommitAsync(file, checkpoint);";
    private const string Copy = "await AskAsync(Majority, store => store.CopyAsync(segment, longest));";

    private static readonly (int Chapter, string Mistake, string Rule, string[] Edits)[] s_mistakes =
    [
        (1, "acknowledges before the sync", "W1", [Sync, "_ = disk.SyncAsync(name);\n    }"]),
        (1, "does not sync the directory", "W1", ["await disk.SyncDirectoryAsync();", ""]),
        (1, "retries a failed sync", "W1",
            [Sync, "try { await disk.SyncAsync(name); } catch (IOException) { await disk.SyncAsync(name); } }"]),
        (1, "does not verify checksums", "W16", [" && line[..9] == $\"{Checksum.Of(line[9..])} \"", ""]),
        (1, "leaves the torn tail in the file", "W16", ["await disk.TruncateAsync(name, length);", ""]),
        (1, "accepts a last record without its newline", "W16",
            [".Split('\\n')[..^1]", ".Split('\\n', StringSplitOptions.RemoveEmptyEntries)"]),
        (1, "takes damage for a torn tail", "W16", ["lines.Skip(intact.Count).Any(IsIntact)", "false"]),
        (1, "takes a torn tail for damage", "W16", ["lines.Skip(intact.Count).Any(IsIntact)", "lines.Length > intact.Count"]),
        (1, "takes a damaged newline for a torn tail", "W16", ["lines.Skip(intact.Count).Any(EndsWithRecord)", "false"]),
        (1, "takes a failed read for an empty file", "W1",
            ["var bytes = await disk.ReadAsync(name);", "byte[] bytes; try { bytes = await disk.ReadAsync(name); } catch { bytes = []; }"]),
        (1, "trims records", "W1", ["line => line[9..]", "line => line[9..].Trim()"]),
        (1, "serves records from the page cache", "W16", ["await disk.SyncAsync(name);\n        await disk.SyncDir", "await disk.SyncDir"]),

        (2, "acknowledges when the message is queued", "W1", ["return done.Task;", "return Task.CompletedTask;"]),
        (2, "starts a second write during the first", "W2", ["if (!_isWriting)", "if (true)"]),
        (2, "continues after a failure", "W2", ["_failure ??= await", "_failure = await"]),
        (2, "does not tell the waiters of a failure", "W13", ["done.SetException(_failure);", ""]),
        (2, "swallows the failure", "W1", ["return e;", "return null;"]),
        (2, "writes one message at a time", "cost",
            ["var group = _waiting;\n            _waiting = [];", "var group = _waiting[..1]; _waiting.RemoveAt(0);"]),

        (3, "stops at the first lost message", "T4", ["continue;", "return;"]),
        (3, "counts messages instead of following timestamps", "T4", ["position = message.Timestamp;", "position++;"]),
        (3, "erases deleted rows", "S6", ["Math.Min(row.DeletedAt, message.Timestamp)", "0"]),
        (3, "moves a row's deletion to a later delete", "S6", ["Math.Min(row.DeletedAt, message.Timestamp)", "message.Timestamp"]),
        (3, "shows rows from the future", "Q1", ["row.Insert.Timestamp <= at && ", ""]),
        (3, "applies the limit before sorting", "nearest",
            [".OrderBy(hit => hit.Distance)\n            .Take(limit)", ".Take(limit).OrderBy(hit => hit.Distance)"]),

        (4, "publishes the tick before pending writes", "T1", ["await _lastAppend;\n        publishTick", "publishTick"]),
        (4, "takes the tick's timestamp after the wait", "T1", ["publishTick(tick);", "publishTick(oracle.Next());"]),
        (4, "publishes a tick after a failed write", "T1",
            ["await _lastAppend;\n        publishTick", "try { await _lastAppend; } catch (IOException) { /* ignored */ } publishTick"]),
        (4, "sends the signal only once", "Q6", ["Task.WhenAny(caughtUp, clock.DelayAsync(50))", "caughtUp"]),
        (4, "sends no signal", "Q6", ["sendSignal();", ""]),
        (4, "stops waiting after a minute", "Q1",
            ["while (!caughtUp.IsCompleted)", "for (var i = 0; i < 1200 && !caughtUp.IsCompleted; i++)"]),
        (4, "wakes up at any advance", "Q1", ["while (_reached < timestamp)", "if (_reached < timestamp)"]),

        (5, "commits before the upload", "S3", [Commit, "", Upload, Commit + Upload]),
        (5, "truncates before the commit", "S3", [Upload, Upload + "await truncateLog(checkpoint);"]),
        (5, "takes the checkpoint after the upload", "S4", [Commit, "await catalog.CommitAsync(file, _buffer[^1].Timestamp);"]),
        (5, "drops messages that arrive during the upload", "S7", ["_buffer.RemoveRange(0, sealedMessages.Count);", "_buffer.Clear();"]),
        (5, "leaves deletes out of the file", "S7",
            ["=> _buffer.Add(message);", "{ if (message.Operation == Operation.Insert) _buffer.Add(message); }"]),
        (5, "flushes at most two messages", "S3", ["_buffer.ToList()", "_buffer.Take(2).ToList()"]),
        (5, "keeps the growing rows after the handoff", "Q2", ["_growing = Build(_recent);", ""]),
        (5, "applies messages again that came in a file", "Q8", ["message.Timestamp <= _applied", "false"]),
        (5, "forgets deletes that arrive during the download", "Q3",
            ["file.Concat(_recent.Where(message => message.Operation == Operation.Delete))", "file"]),

        (6, "looks for the fence before the write", "W3",
            [FenceCheck, "isFenced", "await _current!.AppendAsync", $"var isFenced = {FenceCheck}; await _current!.AppendAsync"]),
        (6, "counts the records before fencing", "W3", [SetFence, "", "return records.Count;", SetFence + "return records.Count;"]),
        (6, "deletes the fence with the segment", "W3",
            ["=> disk.DeleteAsync(segment);", "=> Task.WhenAll(disk.DeleteAsync(segment), disk.DeleteAsync($\"{segment}.fence\"));"]),
        (6, "reads beyond the decided end", "W4", [".Take(length)", ""]),
        (6, "takes over from a higher epoch", "W9", ["state.Epoch > epoch", "false"]),
        (6, "overwrites the metadata", "W4", ["if (await metadata.TryReplaceAsync(state, next))", "await metadata.WriteAsync(next);"]),

        (7, "overwrites the fence", "W3",
            ["if (await ClaimAsync($\"{segment}/{index}\", record) != record)",
                "if (!await RetryAsync(async () => { await bucket.PutAsync($\"{segment}/{index}\", record); return true; }))"]),
        (7, "finds the end without claiming it", "W3",
            ["await ClaimAsync($\"{segment}/{length}\", Fence) != Fence",
                "await RetryAsync(() => bucket.GetAsync($\"{segment}/{length}\")) != null"]),
        (7, "takes its own put for a fence", "W14",
            ["await ClaimAsync($\"{segment}/{index}\", record) != record",
                "!await RetryAsync(() => bucket.PutIfAbsentAsync($\"{segment}/{index}\", record))"]),
        (7, "takes a fence for its own put", "W3", ["record) != record", "record) == null"]),
        (7, "deletes nothing", "S3", ["await bucket.DeleteAsync(key);", "await Task.CompletedTask;"]),
        (7, "does not retry", "availability", ["AttemptsMax = 5", "AttemptsMax = 1"]),

        (8, "acknowledges after one store", "W1",
            ["AskAsync(Majority, store => store.AppendAsync", "AskAsync(1, store => store.AppendAsync"]),
        (8, "counts a silent store as empty", "W5",
            ["await AskAsync(Majority, store => store.FenceAsync(segment))",
                "await AskAsync<IReadOnlyList<string>>(3, async s =>"
                    + " { try { return await s.FenceAsync(segment); } catch (IOException) { return []; } })",
                "replies.MaxBy(records => records.Count)!", "replies.OrderBy(records => records.Count).ElementAt(1)"]),
        (8, "keeps only what both replies have", "W5", ["replies.MaxBy", "replies.MinBy"]),
        (8, "deletes no replica", "S3", ["store.DeleteAsync", "store.ReadAsync"]),
        (8, "does not repair", "W6", [Copy, ""]),
        (8, "waits for a store that is down", "cost", ["var replies = new List<T>();",
            "var replies = new List<T>(); try { await Task.WhenAll(pending); } catch (IOException) { /* counted below */ }"]),
    ];

    public static TheoryData<int, string> Mistakes
    {
        get
        {
            var data = new TheoryData<int, string>();
            Array.ForEach(s_mistakes, m => data.Add(m.Chapter, m.Mistake));
            return data;
        }
    }

    [Theory]
    [MemberData(nameof(Mistakes))]
    public void Mistake_is_caught_with_its_rule_and_a_short_trace(int chapter, string mistake)
    {
        var (_, _, rule, edits) = s_mistakes.Single(m => m.Mistake == mistake);
        var types = Learner.Compile(Learner.Edit(chapter, edits));
        var result = Learner.Check(chapter, types);
        Assert.True(result.Failure?.Rule == rule && result.Replay!.Steps.Count <= 45, $"expected {rule}, found {Learner.Describe(result)}");
        Assert.Equal(result.Failure, Learner.Check(chapter, types, result.Seed).Failure);
    }
}

using System.CommandLine;
using MiniMilvus.Core.Errors;
using MiniMilvus.Freshness.Runbooks;
using ParquetSharp;
using Encoding = System.Text.Encoding;

namespace MiniMilvus.Experiments.Tests;

public sealed class RunbookInputTests : IDisposable
{
    private static readonly float[][] s_rows = [[1, 2], [3, 4.5f], [-5, 6]];
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Delete();

    [Theory]
    [InlineData("a.fbin")]
    [InlineData("base.1B.fbin.crop_nb_3")]
    [InlineData("wikipedia_base.bin")]
    [InlineData("data_3_2")]
    [InlineData("a.fvecs")]
    [InlineData("a.npy")]
    [InlineData("a.parquet")]
    public async Task Vector_file_is_read_and_rejected_if_truncated(string name)
    {
        var path = WriteVectors(name, s_rows);
        Assert.Equal(s_rows, await VectorFile.ReadAsync(path, RowSample.All, default));
        var bytes = await File.ReadAllBytesAsync(path);
        foreach (var length in new[] { 0, 3, 9, bytes.Length - 4 })
        {
            await File.WriteAllBytesAsync(path, bytes[..length]);
            var e = await Assert.ThrowsAsync<MiniMilvusException>(() => VectorFile.ReadAsync(path, new(1), default));
            Assert.Contains(name, e.Message);
        }
    }

    [Theory]
    [InlineData("base.1B.u8bin", "", 255)]
    [InlineData("spacev1b_base.i8bin.crop_nb_2", "", -1)]
    [InlineData("private_query_30k.bin", "spacev1b_base.i8bin.crop_nb_2", -1)]
    public async Task Sign_of_bytes_follows_the_file_name_and_is_never_guessed(string name, string companion, float last)
    {
        var path = Path.Combine(_folder.Path, name);
        await File.WriteAllBytesAsync(path, [2, 0, 0, 0, 2, 0, 0, 0, 1, 2, 3, 255]);
        Assert.Equal([[1, 2], [3, last]], await VectorFile.ReadAsync(path, RowSample.All, default, companion));
        File.Move(path, path = Path.Combine(_folder.Path, "a.bin"));
        var e = await Assert.ThrowsAsync<MiniMilvusException>(() => VectorFile.ReadAsync(path, RowSample.All, default));
        Assert.Contains("signed", e.Message);
    }

    [Theory]
    [InlineData("a.fbin")]
    [InlineData("a.fvecs")]
    [InlineData("a.npy")]
    [InlineData("a.parquet")]
    public async Task Sample_spans_the_rows_of_the_full_runbook_or_a_shorter_file(string name)
    {
        var path = WriteVectors(name, [.. Enumerable.Range(0, 12).Select(n => new float[] { n, 0 })]);
        Assert.Equal([0, 3, 6], (await VectorFile.ReadAsync(path, new(3, Among: 9), default)).Select(row => row[0]));
        Assert.Equal([0, 4, 8], (await VectorFile.ReadAsync(path, new(3, Among: 900), default)).Select(row => row[0]));
    }

    [Fact]
    public void Scaled_ranges_stay_adjacent_and_within_the_scaled_rows()
    {
        Step[] steps = [new(Operation.Insert, 0, 19), new(Operation.Insert, 19, 31), new(Operation.Replace, 19, 31) { FirstRow = 40 }];
        Assert.Equal([(0, 1, 0), (1, 3, 1), (1, 3, 3)], steps.Select(s => s.Scale(0.1m)).Select(s => (s.Start, s.End, s.FirstRow)));
    }

    [Theory]
    [InlineData("--scale=0.01", "found one that ends at 4;")]
    [InlineData("--scale=0.001", "leaves no row")]
    [InlineData("--scale=0,1", "expected a fraction")]
    [InlineData("--scale=10", "expected a fraction")]
    [InlineData("--rows=100", "applies only to burst")]
    public async Task Bad_option_is_rejected_before_the_run(string option, string message) =>
        Assert.Contains(message, await RejectAsync("2: {operation: insert, start: 2, end: 400}", s_rows, option));

    [Fact]
    public void Steps_of_the_chosen_data_set_are_read_in_numeric_order()
    {
        var path = WriteRunbook("""
            small:
              1: {operation: insert, start: 0, end: 1}
            large:
              max_pts: 30
              2: {ids_end: 30, ids_start: 20, operation: replace, tags_end: 15, tags_start: 5, rate: 7}
              1:
                operation: "insert" # A comment.
                start: 0
                end: 20
              3: {operation: freeze, after: 0.5, seconds: 2, concurrent: true}
              gt_url: "none"
            """);
        Step[] expected =
        [
            new(Operation.Insert, 0, 20) { Number = 1 },
            new(Operation.Replace, 5, 15) { Number = 2, FirstRow = 20, Rate = 7 },
            new(Operation.Freeze) { Number = 3, After = 0.5, Seconds = 2, IsConcurrent = true },
        ];
        Assert.Equal(expected, RunbookFile.Read(path, "large").Steps);
        Assert.Contains("--dataset: small, large", Assert.Throws<MiniMilvusException>(() => RunbookFile.Read(path, null)).Message);
    }

    [Theory]
    [InlineData("2: {operation: insert, start: 2, end: 4}", "step 2: expected a range within the 3 vectors")]
    [InlineData("2: {operation: replace, tags_start: 0, tags_end: 1, ids_start: 3, ids_end: 4}", "step 2: expected a range within")]
    [InlineData("2: {operation: replace, tags_start: 0, tags_end: 2, ids_start: 2, ids_end: 3}", "step 2: expected as many ids")]
    [InlineData("2: {operation: compact}", "step 2: expected insert, delete")]
    [InlineData("2: {operation: delete, start: 2, end: 1}", "step 2: end: expected a number from 2")]
    [InlineData("2: {operation: delete, start: 0}", "step 2: 'end' is missing")]
    [InlineData("2: {operation: search, rate: 5}", "step 2: search has no argument 'rate'")]
    [InlineData("2: {operation: delete, start: 1, end: 3, concurrent: true}", "step 2: cannot be concurrent with step 1")]
    [InlineData("3: {operation: search}", "step 2: not found")]
    [InlineData("1: {operation: search}", "line 3")]
    [InlineData("2: {operation: sea", "runbook.yaml")]
    public async Task Bad_step_is_rejected_before_the_run(string step, string message) =>
        Assert.Contains(message, await RejectAsync(step, s_rows));

    [Fact]
    public async Task Bad_queries_are_rejected_before_the_run()
    {
        Assert.Contains("expected dimension 2", await RejectAsync("", [[1, 2, 3]]));
        Assert.Contains("vector 1: expected 2 finite numbers", await RejectAsync("", [[1, 2], [1, float.NaN]]));
    }

    [Theory]
    [InlineData(BuiltInRunbooks.SlidingWindow)]
    [InlineData(BuiltInRunbooks.Expiry)]
    [InlineData(BuiltInRunbooks.Replacement)]
    public void Built_in_runbook_keeps_its_window_and_its_rate(string name)
    {
        var (runbook, live) = (new BuiltInRunbooks(Window: 800, Turnovers: 10, Rate: 200).Create(name), new HashSet<int>());
        foreach (var step in runbook.Steps)
        {
            Assert.All(Enumerable.Range(step.Start, step.Count), k => Assert.True(
                step.Operation switch { Operation.Insert => live.Add(k), Operation.Delete => live.Remove(k), _ => live.Contains(k) }));
            Assert.InRange(live.Count, 0, 800);
        }

        Assert.Equal(800, live.Count);
        Assert.Equal(11 * 800, runbook.Steps.Where(s => s is { Rate: 0, Operation: not Operation.Delete }).Sum(s => s.Count));
        Assert.All(runbook.Phases()[^1].GroupBy(s => s.Operation), steps => Assert.Equal(200, steps.Sum(s => s.Rate)));
    }

    [Theory, InlineData(BuiltInRunbooks.RandomUpserts, false), InlineData(BuiltInRunbooks.SingleUpserts, true)]
    public void Upsert_runbook_replaces_random_keys_at_its_rate(string name, bool isRowByRow)
    {
        var runbook = new BuiltInRunbooks(Window: 800, Turnovers: 1, Rate: 200).Create(name);
        var upserts = runbook.Steps.Where(step => step.Operation == Operation.Replace).ToList();

        Assert.All(upserts, step => Assert.Equal((200, isRowByRow), (step.Rate, step.IsRowByRow)));
        Assert.Equal(Enumerable.Range(800, 800), upserts.SelectMany(step => Enumerable.Range(step.FirstRow, step.Count)));
        Assert.InRange(upserts.SelectMany(step => step.Keys()).Distinct().Count(), 480, 570); // 1 − (7/8)⁸ of the keys.
    }

    [Fact]
    public void Write_amplification_excludes_the_warm_up_and_survives_a_restart()
    {
        (string Metric, double Value)[] samples =
        [
            ("disk_written_mb", 100), ("disk_written_mb", 130), ("disk_written_mb", 10), ("deleted_rows", 500), ("deleted_rows", 0),
            ("written_rows", 1000), ("written_rows", 3000), ("live_rows", 1000), ("live_mb", 2),
        ];
        var trial = new TrialResult(samples.Select((s, time) => new Sample("", default!, 0, "", time, s.Metric, s.Value)));

        Assert.Equal((5, 0.5, double.NaN), (trial.WriteAmplification, trial.DeadRowsPerLiveRow, trial.PerWrittenRow("graph_insertions")));
    }

    private async Task<string> RejectAsync(string step, float[][] queries, params string[] options)
    {
        var output = Path.Combine(_folder.Path, "out");
        var parsed = new RootCommand { new Option<string>("--output") { Recursive = true }, new RunbookCommand(new([], [])) }.Parse(
        [
            "runbook", WriteRunbook($"data:\n  1: {{operation: insert, start: 0, end: 2}}\n  {step}"), "--output", output,
            "--vectors", WriteVectors("a.fbin", s_rows), "--queries", WriteVectors("q.fvecs", queries), "--warm-up", "0", .. options,
        ]);
        var e = await Assert.ThrowsAsync<MiniMilvusException>(() => parsed.InvokeAsync(new() { EnableDefaultExceptionHandler = false }));
        Assert.False(Directory.Exists(output));
        return e.Message;
    }

    private string WriteRunbook(string text)
    {
        var path = Path.Combine(_folder.Path, "runbook.yaml");
        File.WriteAllText(path, text);
        return path;
    }

    private string WriteVectors(string name, float[][] rows)
    {
        var (path, dimension) = (Path.Combine(_folder.Path, name), BitConverter.GetBytes(rows[0].Length));
        if (Path.GetExtension(name) == ".parquet")
        {
            using var writer = new ParquetFileWriter(path, [new Column<long[]>("neighbors"), new Column<float[]>("emb")]);
            foreach (var chunk in rows.Chunk(2))
            {
                using var group = writer.AppendRowGroup();
                group.NextColumn().LogicalWriter<long[]>().WriteBatch(Array.ConvertAll(chunk, _ => new long[] { 7, 8 }));
                group.NextColumn().LogicalWriter<float[]>().WriteBatch(chunk);
            }

            writer.Close();
            return path;
        }

        var values = rows.SelectMany(row => row);
        var header = Encoding.ASCII.GetBytes($"{{'descr': '<f8', 'fortran_order': False, 'shape': ({rows.Length}, {rows[0].Length}), }}\n");
        byte[] bytes = Path.GetExtension(name) switch
        {
            not (".fvecs" or ".npy") => [.. BitConverter.GetBytes(rows.Length), .. dimension, .. values.SelectMany(BitConverter.GetBytes)],
            ".fvecs" => [.. rows.SelectMany(row => dimension.Concat(row.SelectMany(BitConverter.GetBytes)))],
            _ => [0x93, .. "NUMPY"u8, 1, 0, (byte)header.Length, 0, .. header, .. values.SelectMany(v => BitConverter.GetBytes((double)v))],
        };
        File.WriteAllBytes(path, bytes);
        return path;
    }
}

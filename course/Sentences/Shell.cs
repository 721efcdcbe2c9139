using System.Globalization;
using MiniMilvus.Course.Real;

namespace MiniMilvus.Course.Sentences;

/// <summary>Reads commands and passes them to the database. A row's key is its sentence.</summary>
internal sealed class Shell(RealMachine machine, Parts parts, EmbeddingModel model, TextWriter output)
{
    private const string Help = "Commands: load PATH, add SENTENCE, search TEXT, delete N (of the last result), status, quit";
    private const int SealChanges = 200, BatchRows = 50, Limit = 5, LoadRowsMax = 20_000, AnswerMsMax = 120_000;
    private readonly Supervisor _supervisor = new(output);
    private DatabaseServer _server = null!;
    private IReadOnlyList<Hit> _hits = [];

    public async Task<int> RunAsync(TextReader input)
    {
        await await Task.WhenAny(ServeAsync(input), _supervisor.Failure);
        return 0;
    }

    private async Task ServeAsync(TextReader input)
    {
        _server = new(machine, parts, machine.Epoch, _supervisor);
        _supervisor.Vectors = _server.Vectors;
        await _server.OpenAsync(new(SealChanges));
        output.WriteLine($"Process {Environment.ProcessId} is ready. {Help}");
        while (await Task.Run(input.ReadLine) is { } line && line.Trim() != "quit")
        {
            await (line.Trim().Split(' ', 2, StringSplitOptions.TrimEntries) switch
            {
                [""] => Task.CompletedTask,
                ["load", var path] => LoadAsync(path),
                ["add", var text] when Prose.Clean(text) is { Length: > 0 and <= Prose.CharactersMax } sentence => AddAsync(sentence),
                ["search", var text] => SearchAsync(text),
                ["delete", var text] when int.TryParse(text, CultureInfo.InvariantCulture, out var n) && n > 0 && n <= _hits.Count =>
                    DeleteAsync(_hits[n - 1].Key),
                ["status"] => output.WriteLineAsync(Status()),
                _ => output.WriteLineAsync($"{Help}. A sentence has at most {Prose.CharactersMax} characters, "
                    + $"and the last result has {_hits.Count} rows."),
            });
        }
    }

    private async Task LoadAsync(string path)
    {
        List<string> sentences;
        try
        {
            sentences = Prose.Read(path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or InvalidDataException or ArgumentException)
        {
            output.WriteLine($"Nothing was loaded: {Prose.Clean(e.Message)}");
            return;
        }

        if (sentences.Count > LoadRowsMax)
        {
            output.WriteLine($"Nothing was loaded: expected at most {LoadRowsMax} sentences, found {sentences.Count}");
            return;
        }

        var (done, added) = (0, 0);
        foreach (var batch in sentences.Chunk(BatchRows))
        {
            added += (await Task.WhenAll(batch.Select(InsertIfNewAsync))).Count(timestamp => timestamp is not null);
            done += batch.Length;
            output.Write(done % SealChanges == 0 ? $"{done} of {sentences.Count} acknowledged\n" : "");
        }

        output.WriteLine($"Loaded {sentences.Count} sentences, {added} of them new.");
    }

    private async Task AddAsync(string sentence) =>
        output.WriteLine(await InsertIfNewAsync(sentence) is { } timestamp ? $"acknowledged at t{timestamp}" : "already stored");

    /// <summary>Lets a load be repeated after a crash. The search is approximate, so a sentence may still be stored twice.</summary>
    private async Task<long?> InsertIfNewAsync(string sentence)
    {
        var vector = model.Embed(sentence);
        return (await InTimeAsync(_server.SearchAsync(vector, 10 * Limit))).Any(hit => hit.Key == sentence) ? null
            : await InTimeAsync(_server.InsertAsync(sentence, vector));
    }

    private async Task SearchAsync(string text)
    {
        _hits = await InTimeAsync(_server.SearchAsync(model.Embed(text), Limit));
        output.Write(string.Concat(_hits.Select((hit, i) => $"  {i + 1}. ({hit.Distance:F2}) {hit.Key}\n")));
        output.WriteLine($"{_hits.Count} rows, from {_supervisor.SearchCost} distances");
    }

    private async Task DeleteAsync(string key) => output.WriteLine($"deleted at t{await InTimeAsync(_server.DeleteAsync(key))}: {key}");

    private string Status()
    {
        var manifest = _server.Files.Manifest;
        var lines = manifest.Segments.Select(entry => $"  {entry.RowFile}: {_server.Files.GetRows(entry.RowFile).Count} rows, "
            + $"{entry.Deletes.Count} deletes, {entry.IndexFile ?? "no index"}\n");
        return string.Concat(lines) + $"{manifest.Segments.Count} sealed segments, checkpoint t{manifest.Checkpoint}";
    }

    private async Task<T> InTimeAsync<T>(Task<T> request) => await Task.WhenAny(request, machine.DelayAsync(AnswerMsMax)) == request
        ? await request
        : throw new TimeoutException($"no answer within {AnswerMsMax / 1000} s");
}

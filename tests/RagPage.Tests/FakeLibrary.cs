using System.Collections.Concurrent;
using System.Collections.Immutable;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Rag.Answering;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Reading;
using MiniMilvus.Rag.Store;

namespace MiniMilvus.RagPage.Tests;

/// <summary>An in-memory library that answers with the first sentence that contains a long word of the question.</summary>
internal sealed class FakeLibrary : ILibrary
{
    private const int WordLengthMin = 5;
    private readonly AsyncSignal _changed = new();
    private readonly ConcurrentDictionary<(string Source, string Path), string> _texts = [];
    private ImmutableArray<Source> _sources = [];
    private ImmutableList<string> _notes = [];

    public ImmutableArray<Source> Sources => _sources;

    public string? ModelCommand => Model is null ? "rag --chat-url URL" : null;

    public IndexingStatus Status
    {
        get;
        set
        {
            field = value;
            _changed.Pulse();
        }
    } = new(true, 0);

    public ImmutableArray<FileUpdate> Updates { get; set; } = [];

    public Task Changed => _changed.Next;

    public IReadOnlyCollection<string> Notes => _notes;

    /// <summary>Every question that was asked, also automatically.</summary>
    public ConcurrentQueue<string> Questions { get; } = [];

    public long Passages => _sources.Sum(s => s.Files.Sum(f => f.Passages)) + Notes.Count;

    /// <summary>The reader's warning about every file that is added.</summary>
    public string? Warning { get; set; }

    public string? DetectedEncoding { get; set; }

    /// <summary>Applied to every answer.</summary>
    public Func<Answer, Answer> Amend { get; set; } = answer => answer;

    /// <summary>A language model: it reports its text so far, and returns the whole.</summary>
    public Func<Func<string, Task>, CancellationToken, Task<string>>? Model { get; set; }

    /// <summary>Indexing waits for this task before the last file.</summary>
    public Task Reading { get; set; } = Task.CompletedTask;

    public Source Add(string id, string name, string? folder, params (string Path, string Text)[] files)
    {
        foreach (var (path, text) in files)
        {
            _texts[(id, path)] = text;
        }
        var listed = files.Select(f => IsPicture(f.Path)
            ? new SourceFile(f.Path, 0, "no text in it")
            : new SourceFile(f.Path, Sentences(f.Text).Count, null, Warning)
            {
                Version = PassageStore.HashOf(f.Text)[..SourceFile.VersionLength], DetectedEncoding = DetectedEncoding,
            });
        var source = new Source(id, name, folder, IsTicked: true, [.. listed]);
        Set(_sources.RemoveAll(s => s.Id == id).Add(source));
        return source;
    }

    /// <summary>Changes a file without telling the page.</summary>
    public void Overwrite(string id, string path, string text) => _texts[(id, path)] = text;

    /// <summary>Replaces a source's only file, as the watcher would; null deletes it.</summary>
    public void Save(string id, string path, string? text)
    {
        _texts.TryRemove((id, path), out _);
        var passages = Add(id, id, null, text is null ? [] : [(path, text)]).Files.Sum(f => f.Passages);
        var ms = TimeSpan.FromMilliseconds(1);
        Updates = Updates.Add(new FileUpdate(Updates.Length + 1, id, path, passages, Math.Min(1, passages), 2 * ms, 40 * ms, 5 * ms, ms));
        _changed.Pulse();
    }

    public Task<Source> AddFolderAsync(string path, IProgress<IndexingProgress>? progress, CancellationToken ct)
    {
        var files = Directory.EnumerateFiles(path).Order().Select(f => (Path.GetFileName(f), File.ReadAllText(f)));
        return Task.FromResult(Add(path, Path.GetFileName(path), path, [.. files]));
    }

    public async Task<Source> AddFilesAsync(IReadOnlyList<DroppedFile> files, IProgress<IndexingProgress>? progress, CancellationToken ct)
    {
        var read = new List<(string, string)>();
        foreach (var file in files)
        {
            progress?.Report(new IndexingProgress(file.Name, read.Count, files.Count, TimeSpan.FromSeconds(files.Count - read.Count)));
            if (read.Count == files.Count - 1)
            {
                await Reading.WaitAsync(ct);
            }
            using var text = new StreamReader(file.Open());
            read.Add((file.Name, await text.ReadToEndAsync(ct)));
        }
        return Drop(read);
    }

    public Task RestoreAsync(IReadOnlyList<string> paths, IProgress<IndexingProgress>? progress, CancellationToken ct) =>
        Task.FromResult(Drop(paths.Select(path => (path, _texts[("dropped", path)]))));

    public Task TickAsync(string source, bool isTicked, CancellationToken ct)
    {
        Set([.. _sources.Select(s => s.Id == source ? s with { IsTicked = isTicked } : s)]);
        return Task.CompletedTask;
    }

    public void Exclude(string source, string path) => Set([.. _sources.Select(s => s.Id == source ? s with { Excluded = [path] } : s)]);

    public Task RefreshAsync(string source, IProgress<IndexingProgress>? progress, CancellationToken ct) => Task.CompletedTask;

    public Task RemoveAsync(string source, string? path, CancellationToken ct)
    {
        Set(path is null
            ? _sources.RemoveAll(s => s.Id == source)
            : [.. _sources.Select(s => s.Id == source ? s with { Files = s.Files.RemoveAll(f => f.Path == path) } : s)]);
        return Task.CompletedTask;
    }

    public Task<Answer> AskAsync(string question, CancellationToken ct)
    {
        Questions.Enqueue(question);
        var words = question.Split([' ', '?', '<', '>', '='], StringSplitOptions.RemoveEmptyEntries)
            .Where(w => w.Length >= WordLengthMin)
            .ToList();
        var quotes = (
            from source in _sources
            where source.IsTicked
            from file in source.Files
            where file.SkippedBecause is null
            let text = _texts[(source.Id, file.Path)]
            from sentence in Sentences(text)
            let start = text.IndexOf(sentence, StringComparison.Ordinal)
            select (Knows: words.Any(w => sentence.Contains(w, StringComparison.OrdinalIgnoreCase)),
                Quote: new Quote(1, source.Id, file.Path, "Heading", "line 1", start, sentence.Length, sentence)))
            .ToList();
        var noted = Notes
            .Where(n => words.Any(w => n.Contains(w, StringComparison.OrdinalIgnoreCase)))
            .Select(n => new Quote(1, "", "", "", "", 0, n.Length, n));
        ImmutableArray<Quote> right = [.. noted.Concat(quotes.Where(q => q.Knows).Select(q => q.Quote)).Take(1)];
        var timing = new AnswerTiming(TimeSpan.FromMilliseconds(8), TimeSpan.FromMilliseconds(2.1), TimeSpan.FromMilliseconds(0.4));
        var nearest = right.Length > 0 ? null : quotes.FirstOrDefault().Quote;
        return Task.FromResult(Amend(new Answer(right.Length > 0, right.Length, right, null, nearest, timing)));
    }

    public async Task<Answer> QuoteAsync(string question, Conversation? earlier, CancellationToken ct)
    {
        var isFollowUp = earlier is not null && question.EndsWith(" it?", StringComparison.Ordinal);
        var answer = await AskAsync(isFollowUp ? earlier!.Subject : question, ct);
        var context = new AnswerContext(question, isFollowUp, isFollowUp ? earlier! : new(question, [], []));
        var passage = new Quote(2, "m", "manual.md", "", "line 1", 0, 24, "# The coffee tastes sour");
        return answer with { Context = Model is null ? context : context with { Passages = [passage], Prompt = [new("user", question)] } };
    }

    public async Task<Answer> WriteAsync(Answer quoted, Func<string, Task>? onText, CancellationToken ct)
    {
        if (Model is null)
        {
            return quoted;
        }
        var written = await Model(onText!, ct);
        return written.Length > 0 ? quoted with { Written = written } : quoted.WithNotice("The model wrote nothing.");
    }

    public Task<NoteReceipt> AddNoteAsync(string sentence, CancellationToken ct)
    {
        ImmutableInterlocked.Update(ref _notes, notes => notes.Add(sentence));
        _changed.Pulse();
        return Task.FromResult(new NoteReceipt(sentence, TimeSpan.FromMilliseconds(1.2), TimeSpan.FromMilliseconds(0.9)));
    }

    public Task RemoveNoteAsync(string sentence, CancellationToken ct)
    {
        ImmutableInterlocked.Update(ref _notes, notes => notes.Remove(sentence));
        _changed.Pulse();
        return Task.CompletedTask;
    }

    public Task<DocumentView?> OpenAsync(string source, string path, CancellationToken ct)
    {
        if (!_texts.TryGetValue((source, path), out var text))
        {
            return Task.FromResult<DocumentView?>(null);
        }
        var blocks = new List<TextBlock>();
        for (var start = 0; start < text.Length;)
        {
            var end = text.IndexOf('\n', start) is var found and >= 0 ? found : text.Length;
            blocks.Add(text[start] == '#'
                ? new TextBlock(TextBlockKind.Heading, start, end - start, Level: 1)
                : new TextBlock(TextBlockKind.Paragraph, start, end - start, Level: 0));
            start = end + 1;
        }
        return Task.FromResult<DocumentView?>(new DocumentView(Path.GetFileName(path), text, [.. blocks]));
    }

    private static bool IsPicture(string path) => path.EndsWith(".png", StringComparison.Ordinal);

    private static List<string> Sentences(string text) =>
        [.. text.Split('\n').SelectMany(line => line.Split(". ")).Where(s => s.Length > 0)];

    private Source Drop(IEnumerable<(string Path, string Text)> files)
    {
        var earlier = _sources.Where(s => s.Id == "dropped").SelectMany(s => s.Files).Select(f => (f.Path, _texts[("dropped", f.Path)]));
        return Add("dropped", "Dropped files", null, [.. files.UnionBy(earlier, file => file.Item1).OrderBy(file => file.Item1)]);
    }

    private void Set(ImmutableArray<Source> sources)
    {
        _sources = sources;
        _changed.Pulse();
    }
}

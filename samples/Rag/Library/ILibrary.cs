using System.Collections.Immutable;
using System.Diagnostics;
using System.Text.Json.Serialization;
using MiniMilvus.Rag.Answering;
using MiniMilvus.Rag.Reading;

namespace MiniMilvus.Rag.Library;

/// <summary>
/// The user's documents and what can be asked of them: all that the page and the terminal know of the rest of the sample.
/// Every member may be called from several requests at once. What the user can mend (no such folder, a question that is too long)
/// is a <see cref="Core.Errors.MiniMilvusException"/> whose message says it in one line.
/// </summary>
internal interface ILibrary
{
    /// <summary>What is stored, in the order in which it was added; the project's own documentation comes last.</summary>
    ImmutableArray<Source> Sources { get; }

    /// <summary>The typed sentences. Every question about the selection searches them.</summary>
    IReadOnlyCollection<string> Notes { get; }

    /// <summary>Pulses (completes once) when <see cref="Sources"/>, <see cref="Notes"/> or <see cref="Updates"/> changes.</summary>
    Task Changed { get; }

    IndexingStatus Status { get; }

    /// <inheritdoc cref="Answerer.ModelCommand"/>
    string? ModelCommand { get; }

    /// <summary>The latest changes to watched and dropped files, oldest first.</summary>
    ImmutableArray<FileUpdate> Updates { get; }

    /// <summary>
    /// Reads a file or a folder, recursively, and keeps it in step with the disk at later starts. Files that cannot be read are named in
    /// the source.
    /// </summary>
    Task<Source> AddFolderAsync(string path, IProgress<IndexingProgress>? progress, CancellationToken ct);

    /// <summary>
    /// Copies dropped files to the data folder and indexes them. Each replaces an earlier file of the same name. If a replacement cannot
    /// be read, the earlier file stays, and the call fails after it has indexed the others.
    /// </summary>
    Task<Source> AddFilesAsync(IReadOnlyList<DroppedFile> files, IProgress<IndexingProgress>? progress, CancellationToken ct);

    /// <summary>Undoes the removal of dropped files. Their copies are kept until the program exits.</summary>
    Task RestoreAsync(IReadOnlyList<string> paths, IProgress<IndexingProgress>? progress, CancellationToken ct);

    /// <summary>Whether questions are asked of a source, also if it is inside another. Its passages stay stored either way.</summary>
    Task TickAsync(string source, bool isTicked, CancellationToken ct);

    /// <summary>Synchronizes a source with its files. Returns when they are searchable by keyword; their vectors follow.</summary>
    Task RefreshAsync(string source, IProgress<IndexingProgress>? progress, CancellationToken ct);

    /// <summary>Removes a source and its passages. The user's own files are not deleted.</summary>
    /// <param name="path">One dropped file, or null for the whole source.</param>
    Task RemoveAsync(string source, string? path, CancellationToken ct);

    /// <summary>Answers from the ticked sources and from typed sentences.</summary>
    Task<Answer> AskAsync(string question, CancellationToken ct);

    /// <summary>The first half of an answer: the quotes, and the prompt if a language model is configured.</summary>
    /// <param name="earlier">From the client's previous answer; null starts a conversation.</param>
    Task<Answer> QuoteAsync(string question, Conversation? earlier, CancellationToken ct);

    /// <summary>The second half: adds the language model's text, or a notice that says why there is none.</summary>
    /// <param name="onText">Receives the whole text so far, whenever it changes.</param>
    Task<Answer> WriteAsync(Answer quoted, Func<string, Task>? onText, CancellationToken ct);

    /// <summary>Adds a typed sentence; the next question finds it.</summary>
    Task<NoteReceipt> AddNoteAsync(string sentence, CancellationToken ct);

    Task RemoveNoteAsync(string sentence, CancellationToken ct);

    /// <summary>A document as text for reading, where <see cref="Quote.Start"/> counts; null when it is gone.</summary>
    Task<DocumentView?> OpenAsync(string source, string path, CancellationToken ct);
}

/// <summary>A folder, the dropped files, or the project's documentation.</summary>
/// <param name="Id">Unique and stable: two folders of one name have two.</param>
/// <param name="Folder">Its place on the disk; null for dropped files.</param>
internal sealed record Source(string Id, string Name, string? Folder, bool IsTicked, ImmutableArray<SourceFile> Files)
{
    public ImmutableArray<SkippedGroup> Skipped => SkippedFiles.Group(this);

    /// <summary>The relative paths of the sources inside this one that the user has unticked.</summary>
    public ImmutableArray<string> Excluded { get; init; } = [];
}

/// <param name="SkippedBecause">Why the file was not read, or null. If it has passages, they are from its previous version.</param>
internal sealed record SourceFile(string Path, int Passages, string? SkippedBecause, string? Warning = null)
{
    public const int VersionLength = 8;

    /// <summary>The start of the stored content's hash. Null if nothing is stored, and empty while a write is in progress.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Version { get; init; }

    /// <inheritdoc cref="DocumentView.DetectedEncoding"/>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? DetectedEncoding { get; init; }
}

/// <param name="IsComplete">Every selected source has been scanned, no change is waiting, and every passage has its vector.</param>
/// <param name="PendingFiles">Files whose current text is not searchable yet.</param>
/// <param name="PendingVectors">Passages that are searchable only by keyword so far.</param>
/// <param name="VectorProblem">Why some of those passages could not be embedded. They are retried.</param>
internal readonly record struct IndexingStatus(bool IsComplete, int PendingFiles, int PendingVectors = 0, string? VectorProblem = null)
{
    public IndexingStatus Plus(IndexingStatus other) => new(
        IsComplete && other.IsComplete, PendingFiles + other.PendingFiles, PendingVectors + other.PendingVectors,
        VectorProblem ?? other.VectorProblem);
}

/// <summary>A change to a watched or dropped file, with the duration of each stage. A removed file has no passages.</summary>
/// <param name="Embedded">The passages that needed a new vector.</param>
/// <param name="Embed">The last stage: from searchable until the vectors are stored. Zero while they are pending.</param>
internal sealed record FileUpdate(
    long Number, string Source, string Path, int Passages, int Embedded,
    TimeSpan Read, TimeSpan Embed, TimeSpan Durable, TimeSpan Searchable);

/// <param name="Open">Opens the content, from its beginning.</param>
internal sealed record DroppedFile(string Name, Func<Stream> Open);

internal enum IndexingFront
{
    Keywords,
    Vectors,
}

internal readonly record struct IndexingProgress(
    string Path, int PassagesDone, int PassagesTotal, TimeSpan? Left, IndexingFront Front = IndexingFront.Keywords)
{
    /// <summary>Extrapolates the remaining time from a <see cref="Stopwatch"/> timestamp.</summary>
    public static IndexingProgress Since(long start, IndexingFront front, string path, int done, int total) =>
        new(path, done, total, done == 0 ? null : Stopwatch.GetElapsedTime(start) * ((double)(total - done) / done), front);
}

/// <param name="IsKnown">False if nothing is related to the question; <see cref="Nearest"/> is then the closest sentence, if any.</param>
/// <param name="Written">A language model's text, if one is configured. Its [1] cites the quote or passage of that number.</param>
/// <param name="Notice">Caveats in one line, such as files that are still being indexed or a language model that failed.</param>
internal sealed record Answer(
    bool IsKnown, double Confidence, ImmutableArray<Quote> Quotes, string? Written, Quote? Nearest, AnswerTiming Timing,
    string? Notice = null)
{
    /// <summary>The quotes are the best match, but may not answer the question. Implies <see cref="IsKnown"/>.</summary>
    public bool IsUnsure { get; init; }

    public AnswerContext? Context { get; init; }

    /// <summary>The sentence of <see cref="Notice"/> that applies only until indexing is complete, or null.</summary>
    public string? IndexingNotice { get; init; }

    /// <summary>In a conversation, the model decides whether it knows. An unsure quote then stays only if the model cites it.</summary>
    public Answer WithWritten(string text)
    {
        var context = Context! with { Conversation = Context!.Conversation.Answered(text, Context.Passages.Select(p => p.Number)) };
        var quotes = Quotes.RemoveAll(quote => IsUnsure && !WrittenText.CitationsIn(text).Contains(quote.Number));
        var answer = this with { Written = text, Context = context };
        return context.Earlier is null ? answer : answer with { IsKnown = true, IsUnsure = false, Nearest = null, Quotes = quotes };
    }

    /// <summary>Appends a sentence to <see cref="Notice"/>; null adds nothing.</summary>
    public Answer WithNotice(string? notice) =>
        notice is null ? this : this with { Notice = Notice is null ? notice : $"{Notice} {notice}" };
}

/// <param name="Query">The text that was searched: the question, with the subject if it is a follow-up.</param>
/// <param name="Conversation">To be sent with the next question.</param>
internal sealed record AnswerContext(string Query, bool IsFollowUp, Conversation Conversation)
{
    /// <summary>To be sent when the same question is asked again. Null for a single question.</summary>
    public Conversation? Earlier { get; init; }

    /// <summary>The passages of <see cref="Prompt"/>, which the written answer cites.</summary>
    public ImmutableArray<Quote> Passages { get; init; } = [];

    /// <summary>Empty if no language model is asked.</summary>
    public ImmutableArray<PromptMessage> Prompt { get; init; } = [];
}

/// <summary>Sentences of a document, as they stand there.</summary>
/// <param name="Source">Id of the source; empty for a typed sentence.</param>
/// <param name="Place">Where a person looks: "page 12", "line 31", "row 7".</param>
/// <param name="Start">Where the quote begins in <see cref="DocumentView.CleanText"/>.</param>
internal sealed record Quote(int Number, string Source, string Path, string Heading, string Place, int Start, int Length, string Text)
{
    /// <summary>The offsets in <see cref="Text"/> at which list items begin.</summary>
    public ImmutableArray<int> Items { get; init; } = [];

    /// <summary>The quote contains text that its document does not display.</summary>
    public bool IsHidden { get; init; }
}

internal readonly record struct AnswerTiming(TimeSpan Embedding, TimeSpan Searching, TimeSpan Answering);

/// <param name="UntilFound">From the acknowledgement to the first hit on another connection.</param>
internal sealed record NoteReceipt(string Sentence, TimeSpan UntilAcknowledged, TimeSpan UntilFound);

using System.Collections.Immutable;
using MiniMilvus.Core.Errors;

namespace MiniMilvus.Rag.Answering;

/// <param name="Written">The language model's answer, or null.</param>
/// <param name="Passages">The ids of the passages that the answer rested on.</param>
internal sealed record Turn(string Question, string? Written = null, IReadOnlyList<string>? Passages = null);

internal sealed record DocumentId(string Source, string Path);

/// <summary>
/// The latest turns. Its client receives it with each answer and returns it with the next question, so the program stores no conversation
/// and cannot confuse those of two clients.
/// </summary>
/// <param name="Evidence">A passage of each file version from which the written answers can derive, also through dropped turns.</param>
internal sealed record Conversation(string Subject, ImmutableArray<Turn> Turns, ImmutableArray<string> Evidence)
{
    public const int DocumentsMax = 5, EvidenceMax = 200;
    private const int TurnsMax = 3, CharsMax = Answerer.QuestionCharsMax;

    /// <summary>What "this document" refers to.</summary>
    public IReadOnlyList<DocumentId> Documents { get; init; } = [];

    /// <summary>Identifies the last drop of files before this turn. If null, no drop replaces the subject.</summary>
    public Guid? Drop { get; init; }

    public Conversation Checked() =>
        Subject is { Length: <= CharsMax } && Turns is { IsDefault: false, Length: <= TurnsMax } && !Evidence.IsDefault && AreIds(Evidence)
        && Turns.All(turn => turn is { Question.Length: <= CharsMax, Written: null or { Length: <= CharsMax } } && AreIds(turn.Passages))
        && Documents is { Count: <= DocumentsMax } && Documents.All(document => document is { Source: not null, Path: not null })
            ? this
            : throw MiniMilvusException.Invalid("The conversation is not valid. Send the one of the previous answer, or none.");

    public Conversation WithoutAnswers() => this with { Turns = [.. Turns.Select(turn => new Turn(turn.Question))], Evidence = [] };

    public Conversation Add(string question, params IReadOnlyList<string> passages) => this with
    {
        Turns = [.. Turns.TakeLast(TurnsMax - 1), new Turn(question, Passages: passages)],
        Evidence = [.. Evidence.UnionBy(passages, Store.PassageStore.VersionOf)],
    };

    /// <param name="numbers">The numbers of the last turn's passages in its prompt.</param>
    public Conversation Answered(string written, IEnumerable<int> numbers)
    {
        var (last, cited) = (Turns[^1], WrittenText.CitationsIn(written).ToHashSet());
        var used = last.Passages!.Zip(numbers).OrderBy(p => (!cited.Contains(p.Second), p.Second)).Take(cited.Count + Answerer.QuotesMax);
        last = new(last.Question, WrittenText.Cut(written, CharsMax), [.. used.Select(p => p.First)]);
        return this with { Turns = [.. Turns[..^1], last] };
    }

    private static bool AreIds(IReadOnlyList<string>? ids) =>
        ids is null || (ids.Count <= 5 * EvidenceMax && ids.All(id => id is { Length: <= CharsMax }));
}

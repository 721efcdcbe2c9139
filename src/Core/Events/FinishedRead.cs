using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Query;

namespace MiniMilvus.Core.Events;

/// <summary>A search or query that has ended, at a proxy or at a query node in another process. It holds none of the user's text.</summary>
/// <param name="Collection">Null if the catalog has no such collection.</param>
public readonly record struct FinishedRead(string Operation, CollectionRecord? Collection, ReadOutcome Outcome, ReadTimes Times)
{
    /// <param name="ct">The caller's token.</param>
    internal static ReadOutcome OutcomeOf(Exception? error, CancellationToken ct) => error switch
    {
        _ when ct.IsCancellationRequested => ReadOutcome.Cancelled,
        null => ReadOutcome.Completed,
        MiniMilvusException { InnerException: OperationCanceledException } => ReadOutcome.TimedOut,
        _ => ReadOutcome.Failed,
    };
}

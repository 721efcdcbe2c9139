using MiniMilvus.Core.Errors;

namespace MiniMilvus.Woodpecker.Quorum;

/// <summary>Waits for a quorum of concurrent calls. The remaining calls finish in the background.</summary>
internal static class Replies
{
    /// <summary>
    /// Waits until <paramref name="quorum"/> calls succeed. Throws Fenced as soon as any call is fenced. Throws Unavailable, listing the
    /// failures, once too many calls have failed to reach the quorum.
    /// </summary>
    public static async ValueTask WaitForQuorumAsync(IReadOnlyCollection<Task> calls, int quorum, string operation)
    {
        var pending = new List<Task>(calls);
        var (succeeded, failures) = (0, new List<string>());
        while (succeeded < quorum)
        {
            if (pending.Count + succeeded < quorum)
            {
                pending.ForEach(IgnoreFailure);
                throw MiniMilvusException.Unavailable(
                    $"{operation}: expected {quorum} of {calls.Count} log stores, "
                    + $"found {succeeded + pending.Count}: {string.Join("; ", failures)}");
            }

            var completed = await Task.WhenAny(pending);
            pending.Remove(completed);
            if (completed.IsCompletedSuccessfully)
            {
                succeeded++;
            }
            else if (completed.Exception?.InnerException is MiniMilvusException { Kind: ErrorKind.Fenced } fenced)
            {
                pending.ForEach(IgnoreFailure);
                throw MiniMilvusException.Fenced(fenced.Message, fenced);
            }
            else
            {
                failures.Add(completed.Exception?.InnerException?.Message ?? "cancelled");
            }
        }

        pending.ForEach(IgnoreFailure);
    }

    /// <summary>Observes the exception of a task that will not be awaited.</summary>
    public static void IgnoreFailure(Task task) =>
        _ = task.ContinueWith(
            static t => t.Exception, CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
}

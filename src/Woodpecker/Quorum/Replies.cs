using MiniMilvus.Core.Errors;

namespace MiniMilvus.Woodpecker.Quorum;

/// <summary>Waits for a quorum of concurrent calls. The remaining calls finish in the background.</summary>
internal static class Replies
{
    /// <summary>
    /// Waits until <paramref name="enough"/> calls succeed. Throws Fenced as soon as one call does, or Unavailable, listing all failures,
    /// once the quorum is out of reach.
    /// </summary>
    public static async ValueTask EnoughAsync(IReadOnlyCollection<Task> asked, int enough, string what)
    {
        var left = new List<Task>(asked);
        var (done, failures) = (0, new List<string>());
        while (done < enough)
        {
            if (left.Count + done < enough)
            {
                left.ForEach(Forget);
                throw MiniMilvusException.Unavailable(
                    $"{what}: expected {enough} of {asked.Count} log stores, found {done + left.Count}: {string.Join("; ", failures)}");
            }

            var next = await Task.WhenAny(left);
            left.Remove(next);
            if (next.IsCompletedSuccessfully)
            {
                done++;
            }
            else if (next.Exception?.InnerException is MiniMilvusException { Kind: ErrorKind.Fenced } fenced)
            {
                left.ForEach(Forget);
                throw MiniMilvusException.Fenced(fenced.Message, fenced);
            }
            else
            {
                failures.Add(next.Exception?.InnerException?.Message ?? "cancelled");
            }
        }

        left.ForEach(Forget);
    }

    /// <summary>Observes the exception of a task that will not be awaited.</summary>
    public static void Forget(Task task) =>
        _ = task.ContinueWith(
            static t => t.Exception, CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
}

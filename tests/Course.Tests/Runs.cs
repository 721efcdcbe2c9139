using MiniMilvus.Course.Checking;

namespace MiniMilvus.Course.Tests;

internal static class Runs
{
    public static string TestFolder { get; } = Path.Combine(Learner.CourseFolder, "..", "tests", "Course.Tests");

    /// <summary>How the solution fails the public seeds after pairs of (old, new) text are replaced.</summary>
    public static Failure? FirstFailure(int number, params string[] replacements) =>
        Failures(number, Learner.Compile(Learner.Edit(number, replacements)), Enumerable.Range(0, Chapter.Get(number).Seeds + 1))
            .FirstOrDefault().Failure;

    /// <summary>Plays seeds one by one as they are enumerated, without the watchdog, shrinking or tracing.</summary>
    public static IEnumerable<(int Seed, Failure Failure)> Failures(int number, IReadOnlyList<Type> types, IEnumerable<int> seeds)
    {
        var (chapter, parts) = (Chapter.Get(number), new Parts(types, n => n == number));
        var progress = new Progress { ThreadId = Environment.CurrentManagedThreadId };
        return from seed in seeds
               let failure = chapter.Run(new(parts, progress, IsStory: seed == 0, IsTraced: false), chapter.Schedule(seed)).Failure
               where failure is not null
               select (seed, failure);
    }
}

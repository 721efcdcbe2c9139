namespace MiniMilvus.Course.Checking;

/// <summary>Decides which of the learner's chapters take part in each check. The solution stands in for the others.</summary>
/// <param name="check">Checks a chapter, using the learner's code for the chapter numbers that the predicate accepts.</param>
internal sealed class Grader(Func<Chapter, Func<int, bool>, ChapterResult> check)
{
    /// <summary>Runs a few chapters ahead in parallel. Running all at once would delay the report of an early failure.</summary>
    public IEnumerable<ChapterResult> CheckInOrder(IEnumerable<Chapter> chapters)
    {
        var running = new Queue<Task<ChapterResult>>();
        foreach (var chapter in chapters)
        {
            running.Enqueue(Task.Factory.StartNew(
                () => check(chapter, n => n <= chapter.Number), default, TaskCreationOptions.LongRunning, TaskScheduler.Default));
            if (running.Count > Environment.ProcessorCount)
            {
                yield return running.Dequeue().GetAwaiter().GetResult();
            }
        }

        foreach (var task in running)
        {
            yield return task.GetAwaiter().GetResult();
        }
    }

    /// <summary>One mistake costs one chapter, even if only the faults of a later chapter expose it.</summary>
    public List<ChapterResult> GradeAll(IEnumerable<Chapter> chapters)
    {
        var results = new List<ChapterResult>();
        foreach (var chapter in chapters)
        {
            results.Add(Grade(chapter, results));
        }

        return results;
    }

    private ChapterResult Grade(Chapter chapter, List<ChapterResult> earlier)
    {
        var passed = earlier.Where(r => r.Failure is null).Select(r => r.Chapter.Number).ToList();
        var together = check(chapter, n => n == chapter.Number || passed.Contains(n));
        if (together.Failure is null || passed.Count == 0)
        {
            return together;
        }

        if (check(chapter, n => n == chapter.Number) is { Failure: not null } alone)
        {
            return alone;
        }

        foreach (var suspect in passed)
        {
            if (check(chapter, n => n == suspect) is { Failure: { } failure } result)
            {
                var text = $"{failure.Explanation} This is a seed of chapter {chapter.Number}, run with only your chapter {suspect}.";
                earlier[earlier.FindIndex(r => r.Chapter.Number == suspect)] =
                    result with { Chapter = Chapter.Get(suspect), Failure = failure with { Explanation = text } };
                return Grade(chapter, earlier);
            }
        }

        return together;
    }
}

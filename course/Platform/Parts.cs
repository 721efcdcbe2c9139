using System.Collections.Concurrent;
using System.Reflection;

namespace MiniMilvus.Course;

/// <summary>Chooses, for each chapter, between the learner's classes and the solution's, and constructs them.</summary>
internal sealed class Parts(IReadOnlyList<Type> learner, Func<int, bool> isLearners)
{
    public const int Chapters = 14;
    public static readonly IReadOnlyList<Type> Starter = In("MiniMilvus.Course.Starter");
#if STUDENT_COPY
    public static readonly IReadOnlyList<Type> Solution = In("MiniMilvus.Course.Solution",
        Assembly.LoadFrom(Path.Combine(AppContext.BaseDirectory, "Solution/MiniMilvus.Course.Solution.dll")));
#else
    public static readonly IReadOnlyList<Type> Solution = In("MiniMilvus.Course.Solution");
#endif
    private readonly ConcurrentDictionary<Type, ConstructorInfo> _constructors = [];

    public IReadOnlyList<Type> Learner => learner;

    /// <summary>The learner's classes that implement a contract of the chosen chapters.</summary>
    public IEnumerable<Type> LearnerTypes => learner.Where(type => type.GetInterfaces().Select(ChapterOf).OfType<int>().Any(isLearners));

    /// <param name="offered">What the constructor may ask for.</param>
    public T Create<T>(params object[] offered)
    {
        var constructor = _constructors.GetOrAdd(typeof(T), Find);
        var arguments = constructor.GetParameters().Select(parameter => offered.FirstOrDefault(parameter.ParameterType.IsInstanceOfType)
            ?? throw new InvalidOperationException(
                $"{constructor.DeclaringType!.Name} asks for a {parameter.ParameterType.Name}, which it cannot have; see Contracts"));
        return (T)constructor.Invoke(BindingFlags.DoNotWrapExceptions, null, [.. arguments], null);
    }

    private ConstructorInfo Find(Type contract) =>
        (isLearners(ChapterOf(contract)!.Value) ? learner : Solution).Where(t => t.IsAssignableTo(contract) && !t.IsAbstract).ToList()
            is [var found] && found.GetConstructors() is [var constructor]
            ? constructor
            : throw new InvalidOperationException($"expected one class with one public constructor that implements {contract.Name}");

    private static int? ChapterOf(Type contract) => contract.GetCustomAttribute<ChapterAttribute>()?.Number;

    private static List<Type> In(string name, Assembly? assembly = null) =>
        [.. (assembly ?? typeof(Parts).Assembly).GetTypes().Where(t => t.Namespace == name && !t.IsNested)];
}

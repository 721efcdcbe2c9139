using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;

namespace MiniMilvus.Course.Checking;

/// <summary>
/// Finds, in the learner's compiled code, whatever would escape from the simulation or borrow from the solution or the checker.
/// This is not a sandbox.
/// </summary>
internal static class BannedCalls
{
    private static readonly HashSet<Type> s_inStarterFolder = CompiledCode.DeclaredIn("Starter");

    /// <summary>Allows what records, <c>typeof</c>, <c>new T()</c> and <c>GetType().Name</c> compile to.</summary>
    private static readonly Regex s_reflection = new(
        @"^(Microsoft\.(CSharp|VisualBasic)\.|System\.(Reflection\.(?!MemberInfo\.get_Name)|Type\.(?!GetTypeFromHandle|op_|get_FullName)"
        + @"|Activator\.(?!CreateInstance\(\))|AppDomain\.|Delegate\.(CreateDelegate|get_Target)|Linq\.Expressions\.|Runtime\.Loader\."
        + @"|Runtime\.CompilerServices\.Unsafe\.(As|BitCast)\())");

    private static readonly (Regex Call, string Advice)[] s_banned =
    [
        (new(@"^System\.(DateTime(Offset)?\.get_(Now|UtcNow|Today)|Diagnostics\.Stopwatch\.|Environment\.get_TickCount|TimeProvider\."
            + @"|Timers\.|Threading\.(Thread\.Sleep|(Periodic)?Timer\.|Tasks\.Task\.Delay"
            + @"|.*\.(CancelAfter|Wait(Async)?\((TimeSpan|Int32))))"),
            "the real clock. Ask for an IClock in the constructor to wait, and use timestamps for order"),
        (new(@"^System\.Threading\.(Thread\.\.ctor|ThreadPool\.|Tasks\.(Parallel\.|TaskFactory|.*\.(Run\(|ContinueWith|ConfigureAwait)))"),
            "another thread. Use async and await; to start background work, call an async method without awaiting it"),
        (new(@"^System\.(Random\.(get_Shared|\.ctor\(\))|Guid\.(NewGuid|CreateVersion7)|Security\.Cryptography\.RandomNumberGenerator)"),
            "randomness that a seed cannot replay. Use new Random(SEED)"),
        (new(@"^System\.IO\.(File|Directory|FileStream|FileInfo|DirectoryInfo)\."),
            "the real disk. Use the Disk that the constructor receives"),
        (new(@"^System\.(Environment\.(Exit|FailFast)|Diagnostics\.Process\.|Console\.Read)"),
            "the real process. To stop, throw an exception"),
    ];

    /// <summary>Follows references from the classes of the chosen chapters, so a helper counts only against chapters that use it.</summary>
    public static Failure? Find(Parts parts)
    {
        var reached = parts.LearnerTypes.ToList();
        reached.AddRange(s_inStarterFolder.Where(type => reached.Count > 0 && RunsAtStartup(type)));
        for (var i = 0; i < reached.Count; i++)
        {
            var references = CompiledCode.References(reached[i]).Where(member => !IsGenerated(CompiledCode.Owner(member)))
                .ToLookup(member => IsLearners(CompiledCode.Owner(member), parts));
            var problems = references[false].Select(CheckReference).Concat(CompiledCode.Members(reached[i]).Select(CheckDeclaration));
            if (problems.OfType<Failure>().FirstOrDefault() is { } problem)
            {
                return problem with { Explanation = $"{reached[i].Name} {problem.Explanation}." };
            }

            reached.AddRange([.. references[true].Select(CompiledCode.Owner).Except(reached)]);
        }

        return null;
    }

    private static bool IsLearners(Type type, Parts parts) => parts.Learner.Contains(type) || s_inStarterFolder.Contains(type)
        || (!IsGiven(type) && parts.Learner.Any(own => own.Assembly == type.Assembly));

    private static bool IsGiven(Type type) =>
        type.Assembly == typeof(Parts).Assembly && Regex.IsMatch(type.Namespace ?? "", @"^MiniMilvus\.Course(?!\.Starter)");

    private static bool RunsAtStartup(Type type) =>
        CompiledCode.Members(type).Any(member => member.IsDefined(typeof(ModuleInitializerAttribute), inherit: false));

    private static Failure? CheckReference(MemberInfo member)
    {
        var owner = CompiledCode.Owner(member);
        var name = member is Type ? member.Name : $"{member.DeclaringType!.Name}.{member.Name.Replace("get_", "")}";
        if (Parts.Solution.Contains(owner))
        {
            return new(Rules.OwnWork, $"uses Solution.{owner.Name}. Write your own; to skip earlier chapters, use --start");
        }

        if (IsGiven(owner) && member is Type { IsVisible: false } or MethodBase { IsAssembly: true } or FieldInfo { IsAssembly: true })
        {
            return new(Rules.OwnWork, $"uses {name}, which is internal to the checker. Use the public members of Contracts and Platform");
        }

        if (member is not MethodBase { DeclaringType: { } type } called)
        {
            return null;
        }

        var parameters = string.Join(',', called.GetParameters().Select(p => p.ParameterType.Name));
        var call = $"{type.Namespace}.{type.Name}.{called.Name}({parameters})";
        return s_reflection.IsMatch(call)
            ? new(Rules.OwnWork, $"calls {name}. Reflection could reach the solution or the checker; call your code directly")
            : s_banned.Where(ban => ban.Call.IsMatch(call))
                .Select(ban => new Failure(Rules.Determinism, $"calls {name}, which uses {ban.Advice}")).FirstOrDefault();
    }

    private static Failure? CheckDeclaration(MemberInfo member) => member switch
    {
        FieldInfo { IsStatic: true, IsInitOnly: false, IsLiteral: false } field when !IsGenerated(field) =>
            new(Rules.Determinism, $"has the static field {field.Name}, which would survive a crash. Use an instance field"),
        MethodInfo { IsStatic: true, IsAbstract: false } method when method.GetMethodBody() is null =>
            new(Rules.OwnWork, $"declares the extern method {method.Name}, which the checker cannot inspect"),
        _ => null,
    };

    /// <summary>The compiler caches delegates in static fields. The backing field of a property is not one of those.</summary>
    private static bool IsGenerated(FieldInfo field) => field.Name.StartsWith('<') && field.FieldType.IsSubclassOf(typeof(Delegate));

    /// <summary>Anonymous types and the helpers of collection expressions. A file-local class is not one of those.</summary>
    private static bool IsGenerated(Type type) => type.Name is ['<', '>', ..] or "<PrivateImplementationDetails>";
}
